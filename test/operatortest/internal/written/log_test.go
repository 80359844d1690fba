// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package written

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// boxJSON returns the API server's response to a write of the Box named a. members are the JSON
// members that follow its metadata.
func boxJSON(uid, members string) []byte {
	return fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "Box", "metadata": {"name": "a", "uid": %q}, %s}`, uid, members)
}

// sortedTexts returns the fields as the user sees them.
func sortedTexts(fields []Field) []string {
	var texts []string
	for _, field := range fields {
		texts = append(texts, field.String())
	}
	slices.Sort(texts)
	return texts
}

// ChangedSince names each field whose stored value has changed. It leaves out what a correct
// operator may write anew after each start.
func TestChangedSince(t *testing.T) {
	// Each case starts with the original Box in the log, and adds one request.
	original := boxJSON("uid-1", `"args": ["x", "y"]`)
	modified := boxJSON("uid-1", `"args": ["x", "z"]`)

	tests := []struct {
		name    string
		request Request
		want    []string
	}{
		{
			name:    "a modified value is a change",
			request: Request{Response: modified},
			want:    []string{"Box a: args[1]"},
		},
		{
			name:    "an added value is a change",
			request: Request{Response: boxJSON("uid-1", `"args": ["x", "y", "z"]`)},
			want:    []string{"Box a: args[2]"},
		},
		{
			name:    "a removed value is a change",
			request: Request{Response: boxJSON("uid-1", `"args": ["x"]`)},
			want:    []string{"Box a: args[1]"},
		},
		{
			name:    "a new order changes each item",
			request: Request{Response: boxJSON("uid-1", `"args": ["y", "x"]`)},
			want:    []string{"Box a: args[0]", "Box a: args[1]"},
		},
		{
			name:    "a new UID means a new object",
			request: Request{Response: boxJSON("uid-2", `"args": ["x", "y"]`)},
			want:    []string{"Box a: created anew"},
		},
		{
			name:    "the same values are no change",
			request: Request{Response: original},
		},
		{
			name:    "the status is ignored",
			request: Request{Response: boxJSON("uid-1", `"args": ["x", "y"], "status": {"at": 1}`)},
		},
		{
			name:    "the CA of a webhook is ignored",
			request: Request{Response: boxJSON("uid-1", `"args": ["x", "y"], "clientConfig": {"caBundle": "new"}`)},
		},
		{
			name:    "a dry run is ignored",
			request: Request{Response: modified, DryRun: true},
		},
		{
			name:    "a subresource is ignored",
			request: Request{Response: modified, Subresource: "status"},
		},
		{
			name:    "an event is ignored",
			request: Request{Response: modified, Resource: schema.GroupResource{Group: "events.k8s.io", Resource: "events"}},
		},
		{
			name:    "a lease is ignored",
			request: Request{Response: modified, Resource: schema.GroupResource{Group: "coordination.k8s.io", Resource: "leases"}},
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			log := NewLog()
			log.Add(Request{Code: http.StatusCreated, Response: original})
			before := log.State()

			log.Add(test.request)

			changed := log.State().ChangedSince(before)
			expect.Equal(t, "changed fields", sortedTexts(changed), test.want)
		})
	}
}

// When a wait times out, Rewritten names the fields of an endless loop. It must not count the
// changes from before the wait, which the test itself may have caused.
func TestRewrittenNeedsThreeRecentChanges(t *testing.T) {
	createdAt := time.Now()
	firstChangeAt := createdAt.Add(1 * time.Second)
	secondChangeAt := createdAt.Add(2 * time.Second)
	thirdChangeAt := createdAt.Add(3 * time.Second)

	log := NewLog()
	log.Add(Request{At: createdAt, Response: boxJSON("uid-1", `"count": 0`)})
	log.Add(Request{At: firstChangeAt, Response: boxJSON("uid-1", `"count": 1`)})
	log.Add(Request{At: secondChangeAt, Response: boxJSON("uid-1", `"count": 2`)})
	log.Add(Request{At: thirdChangeAt, Response: boxJSON("uid-1", `"count": 3`)})

	expect.Equal(t, "fields with three changes", sortedTexts(log.Rewritten(createdAt)), []string{"Box a: count"})
	expect.Equal(t, "fields with two changes", sortedTexts(log.Rewritten(firstChangeAt)), nil)
}

// Describe indents and sorts its lines, and never returns more than four.
func TestDescribe(t *testing.T) {
	tests := []struct {
		name  string
		paths []string
		want  string
	}{
		{
			name:  "four fields fit",
			paths: []string{".d", ".c", ".b", ".a"},
			want:  "\tBox a: a\n\tBox a: b\n\tBox a: c\n\tBox a: d",
		},
		{
			name:  "five fields are shortened",
			paths: []string{".e", ".d", ".c", ".b", ".a"},
			want:  "\tBox a: a\n\tBox a: b\n\tBox a: c\n\tand 2 more",
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var box Key
			box.Kind, box.Name = "Box", "a"
			var fields []Field
			for _, path := range test.paths {
				fields = append(fields, Field{Key: box, Change: ValueChanged, Path: path})
			}

			expect.Equal(t, "description", Describe(fields), test.want)
		})
	}
}
