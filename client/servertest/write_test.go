// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
)

// identity is the metadata that the object x has before each write.
const identity = `uid: own, creationTimestamp: "1990-01-01T00:00:00Z", `

func TestRequestsThatChangeNothing(t *testing.T) {
	const x = widgets + "/x"
	for _, test := range []struct {
		line, body string
		code       int
		says       string
	}{
		{"POST " + widgets, "yaml: true", 400, "only JSON"},
		{"POST " + widgets, `{"apiVersion":"v1","kind":"Pod"}`, 400, "Pod was sent"},
		{"POST " + widgets, text(widget("y", "metadata: {namespace: b}")), 400, "b/y was sent"},
		{"POST " + widgets, text(widget("x", "")), 409, `widgets.example.com \"x\" already exists`},
		{"POST " + widgets + "?dryRun=All", text(widget("y", "")), 201, `"name":"y"`},
		{"PUT " + widgets + "/y", text(widget("y", "")), 404, `widgets.example.com \"y\" not found`},
		{"PUT " + x, text(widget("y", "")), 400, "a/y was sent"},
		{"PUT " + x, text(widget("x", "metadata: {uid: other}")), 409, "UID is own, not other"},
		{"PUT " + x, text(widget("x", "status: new")), 200, `"resourceVersion":"11"`},
		{"PUT " + x + "?dryRun=All", text(widget("x", "spec: new")), 200, `"spec":"new"`},
		{"PATCH " + x + " merge-patch+json", `{"metadata":{"resourceVersion":"10"}}`, 409, "modified"},
		{"PATCH " + x + " merge-patch+json", `{"metadata":{"deletionTimestamp":"2000-01-01T00:00:00Z"}}`, 200, ""},
		{"PATCH " + x + " json-patch+json", `{}`, 400, "cannot unmarshal"},
		{"PATCH " + x + " json-patch+json", `[{"op":"remove","path":"/absent"}]`, 400, "absent"},
		{"PATCH " + x + " odd", `{}`, 400, "application/odd"},
		{"DELETE " + x, "yaml: true", 400, "only JSON"},
		{"DELETE " + x, `{"preconditions":{"resourceVersion":"10"}}`, 409, "preconditions"},
		{"DELETE " + x, `{"dryRun":["All"]}`, 200, "Success"},
		{"DELETE " + x + "?dryRun=All", "", 200, "Success"},
		{"GET /apis/example.com/v2/widgets", "", 404, "could not find"},
		{"GET /apis/apps/v1/widgets", "", 404, "could not find"},
		{"GET /apis/example.com/v2", "", 404, "could not find"},
	} {
		s := servertest.New()
		before := s.Put(widget("x", "metadata: {"+identity+"}"))
		code, got := send(t, s, test.line, test.body)
		if code != test.code || !strings.Contains(text(got), test.says) || s.Version() != 11 {
			t.Errorf("%v: got %d %s, and the version %d", test, code, text(got), s.Version())
		}
		equal(t, test.line, text(s.Object("widgets", "a", "x")), text(before))
	}
}

func TestEachUpdateWritesOnlyItsPart(t *testing.T) {
	const merge = `{"spec":"new","status":"new"}`
	for line, body := range map[string]string{
		"PUT $":                              text(widget("x", "spec: new, status: new")),
		"PATCH $ merge-patch+json":           merge,
		"PATCH $ strategic-merge-patch+json": merge,
		"PATCH $ apply-patch+yaml":           merge,
		"PATCH $ json-patch+json":            `[{"op":"add","path":"/spec","value":"new"},{"op":"add","path":"/status","value":"new"}]`,
	} {
		for path, content := range map[string]string{"/x": "spec: new, status: old", "/x/status": "spec: old, status: new"} {
			s, line := servertest.New(), strings.Replace(line, "$", widgets+path, 1)
			s.Put(widget("x", "metadata: {"+identity+"}, spec: old, status: old"))
			_, got := send(t, s, line, body)
			want := text(widget("x", "metadata: {"+identity+`resourceVersion: "12"}, `+content))
			equal(t, line+" returns", text(got), want)
			equal(t, line+" stores", text(s.Object("widgets", "a", "x")), want)
		}
	}
}

func TestCreateSetsTheIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, body := servertest.New(), widget("", "metadata: {"+identity+"generateName: x-}")
		body.SetNamespace("")
		uids := map[types.UID]bool{"": true, "own": true}
		for range 2 {
			code, got := send(t, s, "POST "+widgets, text(body))
			if code != 201 || !strings.HasPrefix(got.GetName(), "x-") || uids[got.GetUID()] {
				t.Fatalf("got %d %s", code, text(got))
			}
			uids[got.GetUID()] = true
			equal(t, "age", time.Since(got.GetCreationTimestamp().Time), 0)
			equal(t, "stored", text(s.Object("widgets", "a", got.GetName())), text(got))
		}
	})
}

func TestDeleteReturnsAStatus(t *testing.T) {
	for _, body := range []string{"", `{"preconditions":{"uid":"own"}}`, `{"preconditions":{"resourceVersion":"11"}}`} {
		s := servertest.New()
		s.Put(widget("x", "metadata: {uid: own}"))
		_, got := send(t, s, "DELETE "+widgets+"/x", body)
		equal(t, body, text(got), text(fromYAML("apiVersion: v1, kind: Status, metadata: {}, status: Success, "+
			"details: {name: x, group: example.com, kind: widgets, uid: own}")))
		equal(t, body, s.Object("widgets", "a", "x"), nil)
	}
}

func TestFinalizersHoldADeletedObject(t *testing.T) {
	for _, part := range []string{"metadata", "spec"} {
		synctest.Test(t, func(t *testing.T) {
			const path = "/api/v1/namespaces/x"
			namespace := func(finalizers string) *unstructured.Unstructured {
				u := fromYAML("apiVersion: v1, kind: Namespace, " + part + ": {finalizers: [" + finalizers + "]}")
				u.SetName("x")
				return u
			}
			s := servertest.New()
			s.Put(namespace("a, b"))
			for _, step := range []struct{ verb, body, want string }{
				{"DELETE", "", "12"}, {"DELETE", "", "12"}, {"PUT", text(namespace("a")), "13"}, {"PUT", text(namespace("")), "13"},
			} {
				_, got := send(t, s, step.verb+" "+path, step.body)
				equal(t, fmt.Sprint(step), got.GetResourceVersion()+text(got.GetDeletionTimestamp()), step.want+`"2000-01-01T00:00:00Z"`)
				time.Sleep(time.Minute)
			}
			equal(t, "changes", changes(s, "namespaces", 11), "12: x@11 to x@12, 13: x@12 to x@13, 14: x@13 to nil")
		})
	}
}

func TestDryRunDeletesNoCollection(t *testing.T) {
	s := servertest.New()
	s.Put(widget("x", ""))
	must(newClient(t, s).DeleteAllOf(t.Context(), widget("", ""), client.InNamespace("a"), client.DryRunAll))
	_, list := send(t, s, "DELETE "+widgets+"?dryRun=All", "")
	equal(t, "response", items(list), "x@11")
	equal(t, "changes", changes(s, "widgets", 11), "")
}
