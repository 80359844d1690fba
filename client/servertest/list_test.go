// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client/servertest"
)

func items(list *unstructured.Unstructured) string {
	var all []string
	must(list.EachListItem(func(item runtime.Object) error {
		all = append(all, nameAndVersion(item.(*unstructured.Unstructured)))
		return nil
	}))
	return strings.Join(all, " ")
}

func TestListAndDeleteSelectTheSameObjects(t *testing.T) {
	const all = "/apis/example.com/v1/widgets"
	for path, want := range map[string]struct{ selected, left string }{
		all:                               {"p@13 q@12 o@11", ""},
		widgets:                           {"p@13 q@12", "o@11"},
		all + "?labelSelector=l":          {"q@12 o@11", "p@13"},
		all + "?fieldSelector=spec.size=": {"q@12", "p@13 o@11"},
		all + "?fieldSelector=metadata.name!=o,spec.size=1": {"p@13", "q@12 o@11"},
	} {
		s := servertest.New()
		s.Put(widget("o", "metadata: {namespace: b, labels: {l: v}}, spec: {size: 1}"))
		s.Put(widget("q", "metadata: {labels: {l: v}}"))
		s.Put(widget("p", "spec: {size: 1}"))
		for _, step := range [][2]string{{"GET " + path, want.selected}, {"DELETE " + path, want.selected}, {"GET " + all, want.left}} {
			_, list := send(t, s, step[0], "")
			equal(t, path+": "+step[0], items(list), step[1])
		}
	}
}

func TestWhichStateAListShows(t *testing.T) {
	s := servertest.New()
	for _, name := range []string{"a", "b", "c"} {
		s.Put(widget(name, ""))
	}
	_, first := send(t, s, "GET "+widgets+"?limit=1", "")
	s.Put(widget("b", ""))
	s.Put(widget("b", ""))
	s.Remove("widgets", "a", "c")
	s.Put(widget("d", ""))
	s.Put(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "a"}})
	const latest = "a@11 b@15 d@17 at 18"
	for _, test := range [][2]string{
		{"limit=1&continue=" + first.GetContinue(), "b@12 at 13 and more"},
		{"limit=2&continue=" + first.GetContinue(), "b@12 c@13 at 13"},
		{"limit=3&resourceVersion=14", "a@11 b@14 c@13 at 14"},
		{"limit=3&resourceVersion=14&resourceVersionMatch=NotOlderThan", latest},
		{"resourceVersion=14", latest},
		{"limit=1&resourceVersion=0", latest},
		{"limit=2", "a@11 b@15 at 18 and more"},
	} {
		_, list := send(t, s, "GET "+widgets+"?"+test[0], "")
		got := items(list) + " at " + list.GetResourceVersion()
		if list.GetContinue() != "" {
			got += " and more"
		}
		equal(t, test[0], got, test[1])
		equal(t, "kind", list.GetAPIVersion()+" "+list.GetKind(), "example.com/v1 WidgetList")
	}
}
