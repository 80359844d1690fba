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
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/metrics"
)

// The gauge wherry_unfinished_objects counts an object as stalled after a terminal error. The
// registry is global, so each controller here has its own name. newWorld is a fake cluster with one
// ConfigMap, named "object", in each of its namespaces.

// A deleted object leaves the gauge at once if its deletion is reconciled, and within about a
// minute if a predicate drops the event.
func TestGaugeForgetsDeletedObjects(t *testing.T) {
	dropDeletions := predicate.Funcs{DeleteFunc: func(event.DeleteEvent) bool { return false }}
	tests := map[string]struct {
		shardCount int
		filter     predicate.Funcs
		within     time.Duration
	}{
		"reconciled":           {shardCount: unsharded, within: time.Second},
		"filtered":             {shardCount: unsharded, filter: dropDeletions, within: 61 * time.Second},
		"reconciled_in_shards": {shardCount: 2, within: time.Second},
		"filtered_in_shards":   {shardCount: 2, filter: dropDeletions, within: 61 * time.Second},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			const objectCount = 8
			cluster := newWorld(t, objectCount)
			replica := cluster.start("one", tc.shardCount, withStallingController(name, tc.filter))
			defer cluster.end(replica)
			time.Sleep(3 * time.Minute)
			expect.Equal(t, "gauge before the deletion", stalledGauge(t, name), objectCount)

			cluster.server.Remove("configmaps", cluster.namespaces[0], "object")
			time.Sleep(tc.within)

			expect.Equal(t, "gauge after the deletion", stalledGauge(t, name), objectCount-1)
		})
	}
}

// When a shard moves, its former owner stops counting its objects, so that none is counted twice.
func TestGaugeForgetsLostShards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const objectCount, shardCount = 16, 4
		var noFilter predicate.Funcs
		cluster := newWorld(t, objectCount)
		first := cluster.start("one", shardCount, withStallingController("first", noFilter))
		defer cluster.end(first)
		time.Sleep(time.Minute)
		expect.Equal(t, "gauge of the only replica", stalledGauge(t, "first"), objectCount)

		second := cluster.start("two", shardCount, withStallingController("second", noFilter))
		defer cluster.end(second)
		time.Sleep(3 * time.Minute)

		moved := stalledGauge(t, "second")
		expect.Equal(t, "the second replica counts some objects", moved > 0, true)
		expect.Equal(t, "gauge of the first replica", stalledGauge(t, "first"), objectCount-moved)
	})
}

// withStallingController adds a controller that returns a terminal error for each existing object.
func withStallingController(name string, filter predicate.Funcs) replicaOption {
	return withSetup(func(m manager.Manager) error {
		return ctrl.NewControllerManagedBy(m).
			Named(name).
			For(&corev1.ConfigMap{}).
			WithEventFilter(filter).
			Complete(reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
				if err := m.GetClient().Get(ctx, req.NamespacedName, &corev1.ConfigMap{}); err != nil {
					return ctrl.Result{}, client.IgnoreNotFound(err)
				}
				return ctrl.Result{}, reconcile.TerminalError(errors.New("invalid"))
			}))
	})
}

// stalledGauge returns the number of stalled objects that the metric shows for a controller.
func stalledGauge(t *testing.T, controller string) int {
	t.Helper()
	families, err := metrics.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		if family.GetName() != "wherry_unfinished_objects" {
			continue
		}
		for _, series := range family.GetMetric() {
			name, state := series.GetLabel()[0].GetValue(), series.GetLabel()[1].GetValue()
			if name == controller && state == "stalled" {
				return int(series.GetGauge().GetValue())
			}
		}
	}
	return 0
}
