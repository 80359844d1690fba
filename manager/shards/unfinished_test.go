// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/metrics"
	"github.com/wherry-dev/wherry/manager/shards"
)

// stalling gives a replica a controller of that name, which ends with a terminal error for each object that exists.
func stalling(name string, seesDeletions bool) func(*manager.Options, *shards.Options) {
	filter := predicate.Funcs{DeleteFunc: func(event.DeleteEvent) bool { return seesDeletions }}
	return func(_ *manager.Options, o *shards.Options) {
		o.Setup = func(m manager.Manager) error {
			stall := reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
				err := m.GetClient().Get(ctx, req.NamespacedName, &corev1.ConfigMap{})
				if err != nil {
					return ctrl.Result{}, client.IgnoreNotFound(err)
				}
				return ctrl.Result{}, reconcile.TerminalError(errors.New("invalid"))
			})
			return ctrl.NewControllerManagedBy(m).Named(name).For(&corev1.ConfigMap{}).WithEventFilter(filter).Complete(stall)
		}
	}
}

// stalled returns the gauge of a controller's stalled objects.
func (w *world) stalled(controller string) int {
	families, err := metrics.Registry.Gather()
	if err != nil {
		w.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			labels := m.GetLabel()
			if f.GetName() == "wherry_unfinished_objects" && labels[0].GetValue() == controller && labels[1].GetValue() == "stalled" {
				return int(m.GetGauge().GetValue())
			}
		}
	}
	return 0
}

func TestGaugeForgetsDeletedObjects(t *testing.T) {
	for name, c := range map[string]struct {
		shards        int
		seesDeletions bool
		within        time.Duration
	}{
		"reconciled":           {0, true, time.Second},
		"filtered":             {0, false, 61 * time.Second},
		"reconciled_in_shards": {2, true, time.Second},
		"filtered_in_shards":   {2, false, 61 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 8)
				defer w.end(w.start("one", c.shards, stalling(name, c.seesDeletions)))
				time.Sleep(3 * time.Minute)
				before := w.stalled(name)
				w.server.Remove("configmaps", w.namespaces[0], "object")
				time.Sleep(c.within)
				if after := w.stalled(name); before != 8 || after != 7 {
					t.Errorf("got %d stalled objects and then %d, want 8 and 7", before, after)
				}
			})
		})
	}
}

// The replicas share a registry here, so their controllers have different names.
func TestGaugeForgetsLostShards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 16)
		defer w.end(w.start("one", 4, stalling("first", true)))
		time.Sleep(time.Minute)
		if got := w.stalled("first"); got != 16 {
			t.Errorf("one replica counts %d stalled objects, want 16", got)
		}
		defer w.end(w.start("two", 4, stalling("second", true)))
		time.Sleep(3 * time.Minute)
		if first, second := w.stalled("first"), w.stalled("second"); second == 0 || first+second != 16 {
			t.Errorf("two replicas count %d and %d stalled objects, want them to share 16", first, second)
		}
	})
}
