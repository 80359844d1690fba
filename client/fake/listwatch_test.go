// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"strconv"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// If a list had the version of a write that its items lack, a watch from there would miss the write.
func TestListHasTheVersionOfItsItems(t *testing.T) {
	var c client.WithWatch
	createDuringList := func(client.Object) []string {
		must(t, client.IgnoreAlreadyExists(c.Create(t.Context(), cm("a", "late"))))
		return []string{"all"}
	}
	c = NewClientBuilder().WithServerBehaviour(ListVersions).WithIndex(&corev1.ConfigMap{}, "group", createDuringList).Build()
	must(t, c.Create(t.Context(), cm("a", "early")))

	list := &corev1.ConfigMapList{}
	must(t, c.List(t.Context(), list, client.MatchingFields{"group": "all"}))
	w, err := c.Watch(t.Context(), list, &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: list.ResourceVersion}})
	must(t, err)

	expect.Equal(t, "listed objects", len(list.Items), 1)
	expect.Equal(t, "events after the list", bufferedEvents(w), "ADDED late@2")
}

func TestTrackerSendsExistingObjectsOnlyOnRequest(t *testing.T) {
	const onlyNew, both = "ADDED new@1", "ADDED old@1, ADDED new@1"
	tests := map[string]struct {
		behaviour Behaviour
		options   metav1.ListOptions
		want      string
	}{
		"default":                 {want: onlyNew},
		"InitialEvents":           {behaviour: InitialEvents, want: both},
		"SendInitialEvents":       {options: metav1.ListOptions{SendInitialEvents: new(true)}, want: both},
		"SendInitialEvents false": {options: metav1.ListOptions{SendInitialEvents: new(false)}, want: onlyNew},
		"as an informer":          {options: metav1.ListOptions{AllowWatchBookmarks: true}, want: both},
		"from an earlier version": {options: metav1.ListOptions{ResourceVersion: "0"}, want: both},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := NewClientBuilder().WithObjectTracker(newTracker()).WithServerBehaviour(tc.behaviour).Build()
				must(t, c.Create(t.Context(), cm("a", "old")))

				w, err := c.Watch(t.Context(), &corev1.ConfigMapList{}, &client.ListOptions{Raw: &tc.options})
				must(t, err)
				must(t, c.Create(t.Context(), cm("a", "new")))
				synctest.Wait()

				expect.Equal(t, "events", bufferedEvents(w), tc.want)
			})
		})
	}
}

// A tracker panics if it must send more events than its channel holds.
func TestTrackerWithManyObjectsCanBeWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewClientBuilder().WithObjectTracker(newTracker()).Build()
		for i := range int(watch.DefaultChanSize) + 1 {
			must(t, c.Create(t.Context(), cm("a", strconv.Itoa(i))))
		}

		w, err := c.Watch(t.Context(), &corev1.ConfigMapList{})
		must(t, err)
		asInformer := &client.ListOptions{Raw: &metav1.ListOptions{AllowWatchBookmarks: true}}
		informerWatch, err := c.Watch(t.Context(), &corev1.ConfigMapList{}, asInformer)
		must(t, err)
		synctest.Wait()

		expect.Equal(t, "events", bufferedEvents(w), "")
		expect.Equal(t, "events of an informer", bufferedEvents(informerWatch), "")
	})
}
