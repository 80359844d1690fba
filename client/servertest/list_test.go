// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// List items are shown as "name@resourceVersion". A new server gives its first write version 11.

// GET and DELETE of a collection apply the same filters, and sort by namespace and name.
func TestListAndDeleteSelectTheSameObjects(t *testing.T) {
	const allWidgets = "/apis/example.com/v1/widgets"
	tests := map[string]struct{ path, wantSelected, wantLeft string }{
		"all namespaces": {path: allWidgets, wantSelected: "p@13 q@12 o@11", wantLeft: ""},
		"namespace a":    {path: widgetsPath, wantSelected: "p@13 q@12", wantLeft: "o@11"},
		"label":          {path: allWidgets + "?labelSelector=app", wantSelected: "q@12 o@11", wantLeft: "p@13"},
		"unset field": {
			path:         allWidgets + "?fieldSelector=spec.size=",
			wantSelected: "q@12", wantLeft: "p@13 o@11",
		},
		"two fields": {
			path:         allWidgets + "?fieldSelector=metadata.name!=o,spec.size=1",
			wantSelected: "p@13", wantLeft: "q@12 o@11",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			// The objects are created in the reverse of the expected order.
			server := servertest.New()
			server.Put(newWidget("o", "metadata: {namespace: b, labels: {app: web}}", "spec: {size: 1}"))
			server.Put(newWidget("q", "metadata: {namespace: a, labels: {app: web}}"))
			server.Put(newWidget("p", "metadata: {namespace: a}", "spec: {size: 1}"))

			_, listed := get(t, server, tc.path)
			_, deleted := send(t, server, request{method: "DELETE", path: tc.path})
			_, left := get(t, server, allWidgets)

			expect.Equal(t, "listed", formatItems(listed), tc.wantSelected)
			expect.Equal(t, "deleted", formatItems(deleted), tc.wantSelected)
			expect.Equal(t, "left", formatItems(left), tc.wantLeft)
		})
	}
}

// As in Kubernetes, a list shows a past state if it continues an earlier list, or has both a limit
// and an exact resourceVersion. Any other list shows the latest state.
func TestWhichStateAListShows(t *testing.T) {
	server := servertest.New()
	server.Put(newWidget("a")) // version 11
	server.Put(newWidget("b")) // version 12
	server.Put(newWidget("c")) // version 13
	_, firstPage := get(t, server, widgetsPath+"?limit=1")

	unrelatedPod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "a"}}
	server.Put(newWidget("b"))         // version 14
	server.Put(newWidget("b"))         // version 15
	server.Remove("widgets", "a", "c") // version 16
	server.Put(newWidget("d"))         // version 17
	server.Put(unrelatedPod)           // version 18

	type page struct {
		items, version string
		hasMore        bool
	}
	latest := page{items: "a@11 b@15 d@17", version: "18"}
	tests := map[string]struct {
		query string
		want  page
	}{
		"second page": {
			query: "limit=1&continue=" + firstPage.GetContinue(),
			want:  page{items: "b@12", version: "13", hasMore: true},
		},
		"last page": {
			query: "limit=2&continue=" + firstPage.GetContinue(),
			want:  page{items: "b@12 c@13", version: "13"},
		},
		"version with a limit": {
			query: "limit=3&resourceVersion=14",
			want:  page{items: "a@11 b@14 c@13", version: "14"},
		},
		"new first page": {query: "limit=2", want: page{items: "a@11 b@15", version: "18", hasMore: true}},
		"NotOlderThan":   {query: "limit=3&resourceVersion=14&resourceVersionMatch=NotOlderThan", want: latest},

		"version without a limit":     {query: "resourceVersion=14", want: latest},
		"version 0 ignores the limit": {query: "limit=1&resourceVersion=0", want: latest},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			_, list := get(t, server, widgetsPath+"?"+tc.query)

			expect.Equal(t, "items", formatItems(list), tc.want.items)
			expect.Equal(t, "resourceVersion", list.GetResourceVersion(), tc.want.version)
			expect.Equal(t, "has a continue token", list.GetContinue() != "", tc.want.hasMore)
			expect.Equal(t, "apiVersion", list.GetAPIVersion(), "example.com/v1")
			expect.Equal(t, "kind", list.GetKind(), "WidgetList")
		})
	}
}
