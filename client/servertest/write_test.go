// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Most of these tests start with one stored Widget, "x" in the namespace "a". It has the
// resourceVersion 11, which a new server gives to its first write.
const (
	pathOfX        = widgetsPath + "/x"
	storedMetadata = `metadata: {uid: own, creationTimestamp: "1990-01-01T00:00:00Z"}`
)

// widgetJSON returns the JSON of a Widget whose top-level fields are given in YAML.
func widgetJSON(name string, fields ...string) string { return toJSON(newWidget(name, fields...)) }

func patchOfX(contentType, body string) request {
	return request{method: "PATCH", path: pathOfX, contentType: contentType, body: body}
}

var requestsWithoutEffect = map[string]struct {
	req        request
	wantCode   int
	wantInBody string
}{
	"create from YAML": {
		req:      request{method: "POST", path: widgetsPath, body: "yaml: true"},
		wantCode: 400, wantInBody: "only JSON",
	},
	"create with the wrong kind": {
		req:      request{method: "POST", path: widgetsPath, body: `{"apiVersion":"v1","kind":"Pod"}`},
		wantCode: 400, wantInBody: "Pod was sent",
	},
	"create with the wrong namespace": {
		req:      request{method: "POST", path: widgetsPath, body: widgetJSON("y", "metadata: {namespace: b}")},
		wantCode: 400, wantInBody: "b/y was sent",
	},
	"create an existing object": {
		req:      request{method: "POST", path: widgetsPath, body: widgetJSON("x")},
		wantCode: 409, wantInBody: `widgets.example.com \"x\" already exists`,
	},
	"create as a dry run": {
		req:      request{method: "POST", path: widgetsPath + "?dryRun=All", body: widgetJSON("y")},
		wantCode: 201, wantInBody: `"name":"y"`,
	},

	"update an absent object": {
		req:      request{method: "PUT", path: widgetsPath + "/y", body: widgetJSON("y")},
		wantCode: 404, wantInBody: `widgets.example.com \"y\" not found`,
	},
	"update with the wrong name": {
		req:      request{method: "PUT", path: pathOfX, body: widgetJSON("y")},
		wantCode: 400, wantInBody: "a/y was sent",
	},
	"update with the wrong UID": {
		req:      request{method: "PUT", path: pathOfX, body: widgetJSON("x", "metadata: {uid: other}")},
		wantCode: 409, wantInBody: "UID is own, not other",
	},
	"update the status without its subresource": {
		req:      request{method: "PUT", path: pathOfX, body: widgetJSON("x", "status: new")},
		wantCode: 200, wantInBody: `"resourceVersion":"11"`,
	},
	"update as a dry run": {
		req:      request{method: "PUT", path: pathOfX + "?dryRun=All", body: widgetJSON("x", "spec: new")},
		wantCode: 200, wantInBody: `"spec":"new"`,
	},

	"patch an old version": {
		req:      patchOfX(mergePatch, `{"metadata":{"resourceVersion":"10"}}`),
		wantCode: 409, wantInBody: "modified",
	},
	"patch the read-only deletionTimestamp": {
		req:      patchOfX(mergePatch, `{"metadata":{"deletionTimestamp":"2000-01-01T00:00:00Z"}}`),
		wantCode: 200,
	},
	"patch an absent path": {
		req:      patchOfX(jsonPatch, `[{"op":"remove","path":"/absent"}]`),
		wantCode: 400, wantInBody: "absent",
	},
	"invalid JSON patch": {req: patchOfX(jsonPatch, `{}`), wantCode: 400, wantInBody: "cannot unmarshal"},
	"unknown patch type": {req: patchOfX("application/odd", `{}`), wantCode: 400, wantInBody: "application/odd"},

	"delete with options in YAML": {
		req:      request{method: "DELETE", path: pathOfX, body: "yaml: true"},
		wantCode: 400, wantInBody: "only JSON",
	},
	"delete an old version": {
		req:      request{method: "DELETE", path: pathOfX, body: `{"preconditions":{"resourceVersion":"10"}}`},
		wantCode: 409, wantInBody: "preconditions",
	},
	"delete with dryRun in the body": {
		req:      request{method: "DELETE", path: pathOfX, body: `{"dryRun":["All"]}`},
		wantCode: 200, wantInBody: "Success",
	},
	"delete with dryRun in the query": {
		req:      request{method: "DELETE", path: pathOfX + "?dryRun=All"},
		wantCode: 200, wantInBody: "Success",
	},

	"list in an unknown version": {
		req:      request{method: "GET", path: "/apis/example.com/v2/widgets"},
		wantCode: 404, wantInBody: "could not find",
	},
	"list in the wrong group": {
		req:      request{method: "GET", path: "/apis/apps/v1/widgets"},
		wantCode: 404, wantInBody: "could not find",
	},
	"discover an unknown version": {
		req:      request{method: "GET", path: "/apis/example.com/v2"},
		wantCode: 404, wantInBody: "could not find",
	},
}

// Rejected requests, dry runs and writes to ignored fields leave the server's state as it is.
func TestRequestsThatChangeNothing(t *testing.T) {
	for name, tc := range requestsWithoutEffect {
		t.Run(name, func(t *testing.T) {
			server := servertest.New()
			before := server.Put(newWidget("x", storedMetadata))

			code, body := send(t, server, tc.req)

			expect.Equal(t, "status code", code, tc.wantCode)
			expect.Contains(t, "response", toJSON(body), tc.wantInBody)
			expect.Equal(t, "version of the server", server.Version(), 11)
			expect.Equal(t, "stored object", toJSON(server.Object("widgets", "a", "x")), toJSON(before))
		})
	}
}

// Each request sets both spec and status. Its path decides which of the two the server takes.
func TestEachUpdateWritesOnlyItsPart(t *testing.T) {
	const setBoth = `{"spec":"new","status":"new"}`
	const addBoth = `[{"op":"add","path":"/spec","value":"new"},{"op":"add","path":"/status","value":"new"}]`
	requests := map[string]request{
		"update":          {method: "PUT", body: widgetJSON("x", "spec: new, status: new")},
		"merge patch":     {method: "PATCH", body: setBoth, contentType: mergePatch},
		"strategic patch": {method: "PATCH", body: setBoth, contentType: "application/strategic-merge-patch+json"},
		"apply":           {method: "PATCH", body: setBoth, contentType: "application/apply-patch+yaml"},
		"JSON patch":      {method: "PATCH", body: addBoth, contentType: jsonPatch},
	}
	targets := map[string]struct{ path, wantFields string }{
		"object": {path: pathOfX, wantFields: "spec: new, status: old"},
		"status": {path: pathOfX + "/status", wantFields: "spec: old, status: new"},
	}
	for requestName, req := range requests {
		for targetName, target := range targets {
			t.Run(requestName+"/"+targetName, func(t *testing.T) {
				server := servertest.New()
				server.Put(newWidget("x", storedMetadata, "spec: old, status: old"))
				req.path = target.path

				_, got := send(t, server, req)

				want := newWidget("x", storedMetadata, target.wantFields)
				want.SetResourceVersion("12")
				expect.Equal(t, "response", toJSON(got), toJSON(want))
				expect.Equal(t, "stored object", toJSON(server.Object("widgets", "a", "x")), toJSON(want))
			})
		}
	}
}

// The server generates the name, takes the namespace from the path, and replaces any UID and
// creationTimestamp that the client has sent.
func TestCreateSetsTheIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		template := newWidget("", storedMetadata)
		template.SetGenerateName("x-")
		template.SetNamespace("")
		takenUIDs := []types.UID{"", template.GetUID()}

		for range 2 {
			code, got := send(t, server, request{method: "POST", path: widgetsPath, body: toJSON(template)})

			if code != http.StatusCreated {
				t.Fatalf("got status %d with %s, want 201", code, toJSON(got))
			}
			if !strings.HasPrefix(got.GetName(), "x-") {
				t.Errorf("name = %q, want the prefix x-", got.GetName())
			}
			if slices.Contains(takenUIDs, got.GetUID()) {
				t.Errorf("UID = %q, want none of %q", got.GetUID(), takenUIDs)
			}
			takenUIDs = append(takenUIDs, got.GetUID())
			expect.Equal(t, "creationTimestamp", got.GetCreationTimestamp().Time, time.Now())
			expect.Equal(t, "stored object", toJSON(server.Object("widgets", "a", got.GetName())), toJSON(got))
		}
	})
}

// An object without finalizers is removed at once, and the response is a Status that names it.
func TestDeleteReturnsAStatus(t *testing.T) {
	want := fromYAML("apiVersion: v1, kind: Status, metadata: {}, status: Success, " +
		"details: {name: x, group: example.com, kind: widgets, uid: own}")
	bodies := map[string]string{
		"no preconditions": "",
		"matching UID":     `{"preconditions":{"uid":"own"}}`,
		"matching version": `{"preconditions":{"resourceVersion":"11"}}`,
	}
	for name, body := range bodies {
		server := servertest.New()
		server.Put(newWidget("x", storedMetadata))

		_, got := send(t, server, request{method: "DELETE", path: pathOfX, body: body})

		expect.Equal(t, name+": response", toJSON(got), toJSON(want))
		expect.Equal(t, name+": stored object", server.Object("widgets", "a", "x"), nil)
	}
}

// A deleted object stays, with its first deletionTimestamp, until its last finalizer is removed. A
// Namespace can have finalizers in its spec too.
func TestFinalizersHoldADeletedObject(t *testing.T) {
	const path = "/api/v1/namespaces/x"
	const startOfTest = `"2000-01-01T00:00:00Z"` // by the clock of synctest
	for _, section := range []string{"metadata", "spec"} {
		withFinalizers := func(list string) *unstructured.Unstructured {
			namespace := fromYAML("apiVersion: v1, kind: Namespace, " + section + ": {finalizers: " + list + "}")
			namespace.SetName("x")
			return namespace
		}
		steps := []struct{ name, method, body, wantVersion string }{
			{name: "delete", method: "DELETE", wantVersion: "12"},
			{name: "delete again", method: "DELETE", wantVersion: "12"},
			{name: "remove a finalizer", method: "PUT", body: toJSON(withFinalizers("[a]")), wantVersion: "13"},
			{name: "remove the last", method: "PUT", body: toJSON(withFinalizers("[]")), wantVersion: "13"},
		}
		t.Run(section, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := servertest.New()
				server.Put(withFinalizers("[a, b]"))

				for _, step := range steps {
					_, got := send(t, server, request{method: step.method, path: path, body: step.body})

					expect.Equal(t, step.name+": resourceVersion", got.GetResourceVersion(), step.wantVersion)
					expect.Equal(t, step.name+": deletionTimestamp", toJSON(got.GetDeletionTimestamp()), startOfTest)
					time.Sleep(time.Minute)
				}

				expect.Equal(t, "changes", changesAfter(server, "namespaces", 11), []string{
					"12: x@11 to x@12", // gets the deletionTimestamp
					"13: x@12 to x@13", // loses a finalizer
					"14: x@13 to nil",  // is removed
				})
			})
		})
	}
}

// dryRun can be in the body, where the client puts it, or in the query.
func TestDryRunDeletesNoCollection(t *testing.T) {
	server := servertest.New()
	server.Put(newWidget("x"))
	c := newClient(t, server)

	must(c.DeleteAllOf(t.Context(), newWidget(""), client.InNamespace("a"), client.DryRunAll))
	_, list := send(t, server, request{method: "DELETE", path: widgetsPath + "?dryRun=All"})

	expect.Equal(t, "objects in the response", formatItems(list), "x@11")
	expect.Equal(t, "changes", changesAfter(server, "widgets", 11), nil)
}
