// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	goruntime "runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A slowWidget calls beforeCopy with the cache's decoded object, whenever a read copies it.
type slowWidget struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Value             string `json:"value"`
}

var beforeCopy func(*slowWidget)

func (w *slowWidget) DeepCopyObject() runtime.Object {
	if beforeCopy != nil {
		beforeCopy(w)
	}
	out := *w
	out.ObjectMeta = *w.DeepCopy()
	return &out
}

type slowWidgetList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []slowWidget `json:"items"`
}

func (l *slowWidgetList) DeepCopyObject() runtime.Object { return &slowWidgetList{} }

func withSlowWidgets() cache.Options {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(widgetKind, &slowWidget{})
	scheme.AddKnownTypeWithName(widgetKind.GroupVersion().WithKind("WidgetList"), &slowWidgetList{})
	return cache.Options{Scheme: scheme}
}

// Otherwise, workers that list a busy kind would hold most versions of the last 20 seconds.
func TestVersionReplacedDuringListsIsNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		widget := func(name, value string) map[string]any {
			return object(widgetKind, "a", name, map[string]any{"value": value})
		}
		r := start(t, withSlowWidgets(), widget("first", "v"), widget("second", "old"))
		list := func() { r.must(r.cache.List(t.Context(), &slowWidgetList{})) }
		list()
		list()

		// Two Lists have found both objects, and pause while they copy the first.
		resume, old := make(chan struct{}), make(chan weak.Pointer[slowWidget], 2)
		beforeCopy = func(w *slowWidget) {
			if <-resume; w.Value == "old" {
				old <- weak.Make(w)
			}
		}
		defer func() { beforeCopy = nil }()
		var lists sync.WaitGroup
		lists.Go(list)
		lists.Go(list)
		synctest.Wait()

		r.server.Put(widget("second", "new"))
		synctest.Wait()
		close(resume)
		lists.Wait()
		goruntime.GC()

		close(old)
		for version := range old {
			expect.Equal(t, "the replaced version is still in memory", version.Value() != nil, false)
		}
	})
}

// Otherwise, Lists that are slow because they decode would go on decoding, and so stay slow.
func TestKindStaysDecodedDuringSlowLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, withSlowWidgets(), plainWidgetFor(shortValue))
		listValue := func() string {
			goruntime.GC()
			var list slowWidgetList
			r.must(r.cache.List(t.Context(), &list))
			return list.Items[0].Value
		}
		listValue()
		second := listValue()

		// From now on a List is always running, and each takes longer than two sweeps.
		beforeCopy = func(*slowWidget) { time.Sleep(21 * time.Second) }
		defer func() { beforeCopy = nil }()
		expect.Equal(t, "the first slow List shares its strings", shareMemory(listValue(), second), true)
		expect.Equal(t, "the next List shares them", shareMemory(listValue(), second), true)
	})
}
