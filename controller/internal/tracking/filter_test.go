// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/reads"
	"github.com/wherry-dev/wherry/manager"
)

// countLines returns a logger that counts the lines with a text.
func countLines(text string, count *atomic.Int32) logr.Logger {
	return funcr.New(func(_, line string) {
		if strings.Contains(line, text) {
			count.Add(1)
		}
	}, funcr.Options{})
}

func TestFilterOfSiblings(t *testing.T) {
	inWorld(t, manager.Options{}, func(w *world) {
		w.server.Put(pod("b"))
		var watched [2]bool
		read := func(ctx context.Context, req reconcile.Request) error {
			w.must(w.client.List(ctx, &corev1.PodList{}))
			err := w.getSecret(ctx, req)
			watched = [2]bool{reads.IsWatched(ctx, schema.GroupKind{Kind: "Pod"}), reads.IsWatched(ctx, schema.GroupKind{Kind: "Secret"})}
			return err
		}
		w.must(w.pods().TrackReads().WithTrackedEventFilter(&corev1.Pod{}, predicate.LabelChangedPredicate{}).Complete(w.reconciler(read)))
		w.start(w.mgr)
		w.want("at the start", "a b")
		if watched != [2]bool{false, true} {
			t.Errorf("every change of Pods and of Secrets is said to queue the key: %v", watched)
		}
		changed := pod("b")
		changed.Annotations = map[string]string{"time": "now"}
		w.server.Put(changed)
		w.want("after an event that is filtered", "b")
		changed.Labels = map[string]string{"name": "taken"}
		w.server.Put(changed)
		w.want("after an event that passes", "a b")
		w.server.Remove("pods", "ns", "b")
		w.want("after a deletion", "a b")
		w.server.Put(secret("s", "1"))
		w.ran()
		w.server.Put(secret("s", "2"))
		w.want("after an event of another kind", "a")
	})
}

// valueChanged would drop every update of metadata.
var valueChanged = predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
	before, isSecret := e.ObjectOld.(*corev1.Secret)
	return isSecret && indexValue(before)[0] != indexValue(e.ObjectNew)[0]
}}

func TestFilterGetsOnlyItsOwnType(t *testing.T) {
	metadata := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}}
	for name, c := range map[string]struct {
		options            manager.Options
		object             client.Object
		filter             predicate.Predicate
		newLabel, newValue string
		logged             int32
	}{
		"cached":                   {manager.Options{}, &corev1.Secret{}, valueChanged, "", "a", 0},
		"live, for whole objects":  {liveSecrets(), &corev1.Secret{}, valueChanged, "a", "a", 1},
		"live, for their metadata": {liveSecrets(), metadata, predicate.LabelChangedPredicate{}, "a", "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			var logged atomic.Int32
			c.options.Logger = countLines("WithTrackedEventFilter", &logged)
			inWorld(t, c.options, func(w *world) {
				w.server.Put(secret("s", "1"))
				w.must(w.pods().TrackReads().WithTrackedEventFilter(c.object, c.filter).Complete(w.reconciler(w.getSecret)))
				w.start(w.mgr)
				w.want("at the start", "a")
				w.server.Put(secret("s", "1", "new", "label"))
				w.want("after a new label", c.newLabel)
				w.server.Put(secret("s", "2", "new", "label"))
				w.want("after a new value", c.newValue)
				if logged.Load() != c.logged {
					t.Errorf("the log names the filter %d times, want %d", logged.Load(), c.logged)
				}
			})
		})
	}
}

func TestInvalidFilters(t *testing.T) {
	inWorld(t, manager.Options{}, func(w *world) {
		for want, b := range map[string]*builder.Builder{
			"only be used together with TrackReads": w.pods().WithTrackedEventFilter(&corev1.Secret{}, valueChanged),
			"needs an object":                       w.pods().TrackReads().WithTrackedEventFilter(nil, valueChanged),
			"and a predicate":                       w.pods().TrackReads().WithTrackedEventFilter(&corev1.Secret{}, nil),
		} {
			w.err = b.Complete(w.reconciler(w.getSecret))
			w.wantError(want)
		}
	})
}

// TestObjectsThatForSkipsAtTheStart tries the two remedies that the log names. The controller does not reconcile such an object by
// itself, because the predicate may say that the object is somebody else's, or that its work must not be done twice.
func TestObjectsThatForSkipsAtTheStart(t *testing.T) {
	skipsAll := predicate.NewPredicateFuncs(func(client.Object) bool { return false })
	acceptsInitial := skipsAll
	acceptsInitial.CreateFunc = func(e event.CreateEvent) bool { return e.IsInInitialList }
	for name, c := range map[string]struct {
		setUp                  func(w *world) *builder.Builder
		atStart, afterDeletion string
		logged                 int32
	}{
		"For":             {func(w *world) *builder.Builder { return w.pods(builder.WithPredicates(skipsAll)) }, "", "", 1},
		"WithEventFilter": {func(w *world) *builder.Builder { return w.pods().WithEventFilter(skipsAll) }, "", "", 1},
		"initial list":    {func(w *world) *builder.Builder { return w.pods(builder.WithPredicates(acceptsInitial)) }, "a b", "a b", 0},
		"Owns": {func(w *world) *builder.Builder {
			return w.pods(builder.WithPredicates(skipsAll)).Owns(&corev1.Secret{})
		}, "a", "a", 1}, // b and the kinds outside Owns are still unknown
	} {
		t.Run(name, func(t *testing.T) {
			var logged atomic.Int32
			inWorld(t, manager.Options{Logger: countLines("IsInInitialList", &logged)}, func(w *world) {
				child := secret("s", "1")
				child.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: "a", Controller: new(true)}}
				w.server.Put(child)
				w.server.Put(pod("b"))
				w.must(c.setUp(w).TrackReads().Complete(w.reconciler(w.getSecret)))
				w.start(w.mgr)
				w.want("at the start", c.atStart)
				w.server.Remove("secrets", "ns", "s")
				w.want("after the deletion of the child", c.afterDeletion)
				if logged.Load() != c.logged {
					t.Errorf("the log has the advice %d times, want %d", logged.Load(), c.logged)
				}
			})
		})
	}
}
