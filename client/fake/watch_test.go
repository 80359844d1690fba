// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/client"
)

// seen reads n events and formats them as TYPE name.
func nextEvents(t *testing.T, w watch.Interface, n int) string {
	t.Helper()
	var all []string
	for range n {
		e, ok := <-w.ResultChan()
		if !ok {
			t.Fatalf("the watch ended after %v", all)
		}
		all = append(all, fmt.Sprint(e.Type, " ", e.Object.(client.Object).GetName()))
	}
	select {
	case e := <-w.ResultChan():
		t.Errorf("one event too many: %v after %v", e, all)
	default:
	}
	return strings.Join(all, ", ")
}

func TestWatchSelectors(t *testing.T) {
	ctx := t.Context()
	c := NewFakeClient(cm("a", "before"))
	all, err := c.Watch(ctx, &corev1.ConfigMapList{}, client.InNamespace("a"))
	must(t, err)
	labelled, err := c.Watch(ctx, &corev1.ConfigMapList{}, client.MatchingLabels{"app": "x"})
	must(t, err)
	named, err := c.Watch(ctx, &corev1.ConfigMapList{}, client.MatchingFields{"metadata.name": "c"})
	must(t, err)

	o := cm("a", "c")
	must(t, c.Create(ctx, o)) // no label
	o.Labels = map[string]string{"app": "x"}
	must(t, c.Update(ctx, o)) // starts to match
	o.Data["a"] = "2"
	must(t, c.Update(ctx, o))
	o.Labels = nil
	must(t, c.Update(ctx, o)) // stops matching
	o.Data["a"] = "3"
	must(t, c.Update(ctx, o))
	must(t, c.Delete(ctx, o))
	must(t, c.Create(ctx, cm("b", "other")))

	if got := nextEvents(t, all, 6); got != "ADDED c, MODIFIED c, MODIFIED c, MODIFIED c, MODIFIED c, DELETED c" {
		t.Errorf("all: %s", got)
	}
	if got := nextEvents(t, labelled, 3); got != "ADDED c, MODIFIED c, DELETED c" {
		t.Errorf("labelled: %s", got)
	}
	if got := nextEvents(t, named, 6); got != "ADDED c, MODIFIED c, MODIFIED c, MODIFIED c, MODIFIED c, DELETED c" {
		t.Errorf("named: %s", got)
	}
}

// The DELETED event of an object that stops matching has its last matching content.
func TestWatchLastMatchingContent(t *testing.T) {
	ctx := t.Context()
	o := cm("a", "c")
	o.Labels = map[string]string{"app": "x"}
	c := NewFakeClient(o)
	w, err := c.Watch(ctx, &corev1.ConfigMapList{}, client.MatchingLabels{"app": "x"})
	must(t, err)
	must(t, c.Get(ctx, client.ObjectKeyFromObject(o), o))
	o.Labels, o.Data["a"] = nil, "new"
	must(t, c.Update(ctx, o))
	last := (<-w.ResultChan()).Object.(*corev1.ConfigMap)
	if last.Data["a"] != "b" || last.Labels["app"] != "x" || last.ResourceVersion != o.ResourceVersion {
		t.Errorf("got %s", text(last))
	}
}

func TestWatchEndsWithItsContext(t *testing.T) {
	c := NewFakeClient()
	ctx, cancel := context.WithCancel(t.Context())
	w, err := c.Watch(ctx, &corev1.ConfigMapList{})
	must(t, err)
	cancel()
	if _, ok := <-w.ResultChan(); ok {
		t.Error("got an event")
	}
	w.Stop()
	must(t, c.Create(t.Context(), cm("a", "b"))) // no watch is open
}

// Writers do not wait for a slow reader, which still gets all events.
func TestWatchNeverBlocksWriters(t *testing.T) {
	ctx := t.Context()
	c := NewFakeClient()
	slow, err := c.Watch(ctx, &corev1.ConfigMapList{})
	must(t, err)
	never, err := c.Watch(ctx, &corev1.ConfigMapList{})
	must(t, err)
	const n = 5 * watchBuffer
	for i := range n {
		must(t, c.Create(ctx, cm("a", fmt.Sprintf("%04d", i))))
	}
	for i := range n {
		if name := (<-slow.ResultChan()).Object.(client.Object).GetName(); name != fmt.Sprintf("%04d", i) {
			t.Fatalf("event %d is of %s", i, name)
		}
	}
	slow.Stop()
	never.Stop() // ends its goroutine; TestMain checks for leaks
	for range never.ResultChan() {
	}
}

func TestWatchFromVersion(t *testing.T) {
	ctx := t.Context()
	c := NewClientBuilder().WithGlobalResourceVersionCounter().Build()
	first := cm("a", "1")
	must(t, c.Create(ctx, first))
	must(t, c.Create(ctx, cm("a", "2")))
	must(t, c.Delete(ctx, first))
	from := &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: first.ResourceVersion}}
	w, err := c.Watch(ctx, &corev1.ConfigMapList{}, from)
	must(t, err)
	if got := nextEvents(t, w, 2); got != "ADDED 2, DELETED 1" {
		t.Errorf("got %s", got)
	}
	for i := range maxHistory + 1 {
		must(t, c.Create(ctx, cm("b", fmt.Sprint(i))))
	}
	if _, err := c.Watch(ctx, &corev1.ConfigMapList{}, from); err == nil || !strings.Contains(err.Error(), "too old resource version") {
		t.Errorf("got %v", err)
	}
}

func TestWatchInitialEvents(t *testing.T) {
	c := NewClientBuilder().WithGlobalResourceVersionCounter().WithObjects(cm("a", "1"), cm("b", "2")).Build()
	w, err := c.Watch(t.Context(), &corev1.ConfigMapList{}, &client.ListOptions{Raw: &metav1.ListOptions{
		SendInitialEvents: ptr.To(true), ResourceVersionMatch: metav1.ResourceVersionMatchNotOlderThan, AllowWatchBookmarks: true,
	}})
	must(t, err)
	for _, want := range []watch.EventType{watch.Added, watch.Added, watch.Bookmark} {
		e := <-w.ResultChan()
		if e.Type != want {
			t.Errorf("got %s, want %s", e.Type, want)
		}
		if o := e.Object.(client.Object); e.Type == watch.Bookmark && (o.GetAnnotations()[metav1.InitialEventsAnnotationKey] != "true" || o.GetResourceVersion() == "") {
			t.Errorf("the bookmark is %s", text(o))
		}
	}
}

func TestWatchForms(t *testing.T) {
	ctx := t.Context()
	c := NewFakeClient()
	m := &metav1.PartialObjectMetadataList{}
	m.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMapList"))
	w, err := c.Watch(ctx, m)
	must(t, err)
	must(t, c.Create(ctx, cm("a", "b")))
	if got, ok := (<-w.ResultChan()).Object.(*metav1.PartialObjectMetadata); !ok || got.Name != "b" || got.Kind != "ConfigMap" {
		t.Errorf("got %T %s", got, text(got))
	}
}

func TestHowAWatchStarts(t *testing.T) {
	const match = metav1.ResourceVersionMatchNotOlderThan
	for _, test := range []struct {
		with    Behaviour
		options metav1.ListOptions
		want    string // the events, or the reason of an error
	}{
		{0, metav1.ListOptions{ResourceVersion: "text"}, ""},
		{0, metav1.ListOptions{SendInitialEvents: new(true)}, "Invalid"},
		{0, metav1.ListOptions{SendInitialEvents: new(false), ResourceVersionMatch: match}, ""},
		{0, metav1.ListOptions{SendInitialEvents: new(true), ResourceVersionMatch: match}, "ADDED a@1, ADDED b@1"},
		{InitialEvents, metav1.ListOptions{AllowWatchBookmarks: true}, "ADDED a@1, ADDED b@1"},
		{InitialEvents, metav1.ListOptions{ResourceVersion: "0", FieldSelector: "metadata.name=b"}, "ADDED b@1"},
		{InitialEvents | ListVersions, metav1.ListOptions{ResourceVersion: "2"}, "ADDED b@3"},
		{ListVersions, metav1.ListOptions{}, ""},
		{ListVersions, metav1.ListOptions{ResourceVersion: "0"}, ""},
		{ListVersions, metav1.ListOptions{ResourceVersion: "text"}, "BadRequest"},
		{ListVersions, metav1.ListOptions{SendInitialEvents: new(true), ResourceVersionMatch: match, AllowWatchBookmarks: true},
			"ADDED a@2, ADDED b@3, BOOKMARK @3"},
	} {
		c := NewClientBuilder().WithServerBehaviour(test.with).WithObjects(widget("a", "w")).Build()
		must(t, c.Create(t.Context(), cm("a", "a")))
		must(t, c.Create(t.Context(), cm("a", "b")))
		w, err := c.Watch(t.Context(), &corev1.ConfigMapList{}, &client.ListOptions{Raw: &test.options})
		if err != nil {
			failsWith(t, text(test.options), err, metav1.StatusReason(test.want))
			continue
		}
		equal(t, text(test.options), bufferedEvents(w), test.want)
	}
}

func TestWatchExpiresOnlyIfAChangeIsLost(t *testing.T) {
	ctx, c := t.Context(), NewClientBuilder().WithGlobalResourceVersionCounter().WithObjects(widget("a", "1"), widget("a", "2")).Build()
	from := func(version string) string {
		options := &metav1.ListOptions{ResourceVersion: version, FieldSelector: "metadata.name=x"}
		w, err := c.Watch(ctx, &corev1.ConfigMapList{}, &client.ListOptions{Raw: options})
		if err != nil {
			return string(apierrors.ReasonForError(err))
		}
		return bufferedEvents(w)
	}
	must(t, c.Create(ctx, cm("a", "x")))
	must(t, c.Update(ctx, cm("a", "x")))
	equal(t, "short history", from("1"), "ADDED x@3, MODIFIED x@4")
	for i := range maxHistory - 1 {
		must(t, c.Create(ctx, cm("a", fmt.Sprint(i))))
	}
	equal(t, "before the lost change", from("2"), "Expired")
	equal(t, "after the lost change", from("3"), "MODIFIED x@4")
}

func TestStopEndsOnlyItsWatch(t *testing.T) {
	ctx, c := t.Context(), NewClientBuilder().WithIndex(&corev1.ConfigMap{}, "field", func(client.Object) []string {
		t.Error("the stopped watch still selects objects")
		return nil
	}).Build()
	stopped, err := c.Watch(ctx, &corev1.ConfigMapList{}, client.MatchingFields{"field": "value"})
	must(t, err)
	open, err := c.Watch(ctx, &corev1.ConfigMapList{})
	must(t, err)
	stopped.Stop()
	must(t, c.Create(ctx, cm("a", "x")))
	equal(t, "events", bufferedEvents(open), "ADDED x@1")
}

func TestWatchGoesOnAfterItsReaderCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewFakeClient(cm("a", "x"))
		w, err := c.Watch(t.Context(), &corev1.ConfigMapList{})
		must(t, err)
		version := preloadedVersion
		// The last step leaves events in the queue, whose goroutine must end without a reader.
		for _, step := range []struct{ writes, reads int }{{watchBuffer + 5, 3}, {3, watchBuffer + 5}, {1, 1}, {watchBuffer + 5, 0}} {
			for range step.writes {
				must(t, c.Update(t.Context(), cm("a", "x")))
			}
			synctest.Wait()
			for range step.reads {
				version++
				event := <-w.ResultChan()
				equal(t, "resourceVersion", event.Object.(client.Object).GetResourceVersion(), fmt.Sprint(version))
			}
			synctest.Wait()
		}
	})
}
