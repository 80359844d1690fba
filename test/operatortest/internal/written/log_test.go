// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package written

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// write returns a successful request for the Box a, whose response has the given JSON members.
func write(uid, members string) Request {
	response := fmt.Appendf(nil, `{"apiVersion":"v1","kind":"Box","metadata":{"name":"a","uid":%q},%s}`, uid, members)
	return Request{Code: http.StatusOK, Response: response}
}

// Only a stored change outside the status counts, and it is described without its value.
func TestChangedSince(t *testing.T) {
	const original = `"args":["x","y"]`
	changed := write("1", `"args":["x","z"]`).Response
	tests := map[string]struct {
		second Request
		want   string
	}{
		"unchanged":   {second: write("1", original)},
		"status":      {second: write("1", original+`,"status":{"at":1}`)},
		"CA":          {second: write("1", original+`,"clientConfig":{"caBundle":"new"}`)},
		"dry run":     {second: Request{Response: changed, DryRun: true}},
		"subresource": {second: Request{Response: changed, Subresource: "status"}},
		"event":       {second: Request{Response: changed, Resource: schema.GroupResource{Group: "events.k8s.io", Resource: "events"}}},
		"lease":       {second: Request{Response: changed, Resource: schema.GroupResource{Group: "coordination.k8s.io", Resource: "leases"}}},
		"value":       {second: Request{Response: changed}, want: "Box a: args[1]"},
		"removed":     {second: write("1", `"args":["x"]`), want: "Box a: args[1]"},
		"order":       {second: write("1", `"args":["y","x"]`), want: "Box a: args[0]\n\tBox a: args[1]"},
		"replaced":    {second: write("2", original), want: "Box a: created anew"},
	}
	for name, tc := range tests {
		log := NewLog()
		log.Add(write("1", original))
		before := log.State()

		log.Add(tc.second)

		expect.Equal(t, name, Describe(log.State().ChangedSince(before)), "\t"+tc.want)
	}
}

// The changes that a test has caused before a wait are not blamed for its timeout.
func TestRewrittenNeedsThreeRecentChanges(t *testing.T) {
	log := NewLog()
	for second := range int64(4) {
		request := write("1", fmt.Sprint(`"count":`, second))
		request.At = time.Unix(second, 0)
		log.Add(request)
	}

	expect.Equal(t, "after three changes", Describe(log.Rewritten(time.Unix(0, 0))), "\tBox a: count")
	expect.Equal(t, "fields after two changes", len(log.Rewritten(time.Unix(1, 0))), 0)
}
