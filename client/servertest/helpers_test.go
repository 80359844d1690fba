// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/client/servertest"
)

// widgetsPath is the collection of Widgets, a custom resource, in the namespace "a".
const widgetsPath = "/apis/example.com/v1/namespaces/a/widgets"

const mergePatch, jsonPatch = "application/merge-patch+json", "application/json-patch+json"

func toJSON(v any) string {
	data, err := json.Marshal(v)
	must(err)
	return string(data)
}

// fromYAML decodes a YAML flow mapping without its outer braces, such as "kind: Pod, spec: {}".
func fromYAML(fields string) *unstructured.Unstructured {
	obj := &unstructured.Unstructured{}
	must(yaml.Unmarshal([]byte("{"+fields+"}"), &obj.Object))
	return obj
}

// newWidget returns a Widget with the given top-level fields in YAML, such as "spec: {size: 1}".
// Its namespace defaults to "a".
func newWidget(name string, fields ...string) *unstructured.Unstructured {
	obj := fromYAML("apiVersion: example.com/v1, kind: Widget, " + strings.Join(fields, ", "))
	obj.SetNamespace(cmp.Or(obj.GetNamespace(), "a"))
	obj.SetName(name)
	return obj
}

// newRequest returns an HTTP request whose content type is JSON.
func newRequest(ctx context.Context, method, path string, body io.Reader) *http.Request {
	req, err := http.NewRequestWithContext(ctx, method, path, body)
	must(err)
	req.Header.Set("Content-Type", "application/json")
	return req
}

// A request describes an HTTP request for send.
type request struct {
	method, path, body string
	contentType        string // JSON by default
}

// send returns the status code and the body of the response. For a watch, that is its first event.
func send(t *testing.T, server *servertest.Server, r request) (int, *unstructured.Unstructured) {
	t.Helper()
	req := newRequest(t.Context(), r.method, r.path, strings.NewReader(r.body))
	if r.contentType != "" {
		req.Header.Set("Content-Type", r.contentType)
	}

	res, err := server.RoundTrip(req)
	if err != nil {
		t.Fatalf("%s %s: %v", r.method, r.path, err)
	}

	body := &unstructured.Unstructured{}
	must(json.NewDecoder(res.Body).Decode(&body.Object))
	must(res.Body.Close())
	return res.StatusCode, body
}

// get is short for send with a GET request.
func get(t *testing.T, server *servertest.Server, path string) (int, *unstructured.Unstructured) {
	t.Helper()
	return send(t, server, request{method: "GET", path: path})
}

// nameAndVersion formats an object as "name@resourceVersion".
func nameAndVersion(obj *unstructured.Unstructured) string {
	if obj == nil {
		return "nil"
	}
	return obj.GetName() + "@" + obj.GetResourceVersion()
}

// formatItems formats the items of a list, as in "a@11 b@12".
func formatItems(list *unstructured.Unstructured) string {
	var items []string
	must(list.EachListItem(func(item runtime.Object) error {
		items = append(items, nameAndVersion(item.(*unstructured.Unstructured)))
		return nil
	}))
	return strings.Join(items, " ")
}

// changesAfter formats the changes to a resource after a resourceVersion, as in "12: a@11 to a@12".
func changesAfter(server *servertest.Server, resource string, version int64) (changes []string) {
	for _, change := range server.Changes(resource, version) {
		before, after := nameAndVersion(change.Before), nameAndVersion(change.After)
		changes = append(changes, fmt.Sprintf("%d: %s to %s", change.Version, before, after))
	}
	return changes
}
