// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

// promptManager lets each runnable start before Add returns.
type promptManager struct{ manager.Manager }

func (m promptManager) Add(r manager.Runnable) error {
	defer synctest.Wait()
	return m.Manager.Add(r)
}

// In a running manager, a controller can reconcile while the builder is still adding its sources.
// The reads of those reconciles are tracked too.
func TestFirstReconcileInARunningManagerIsTracked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		op := newOperator(t, exitOnLeaseLoss)
		op.startManager()
		readsPod := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
			op.reconciles.Add(1)
			err := op.mgr.GetClient().Get(ctx, req.NamespacedName, &corev1.Pod{})
			return reconcile.Result{}, client.IgnoreNotFound(err)
		})
		slowToStart := source.Func(func(context.Context, workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
			time.Sleep(10 * time.Second)
			return nil
		})
		must(t, builder.ControllerManagedBy(promptManager{op.mgr}).
			For(&corev1.ConfigMap{}).
			WatchesRawSource(slowToStart).
			TrackReads().
			Complete(readsPod))
		expect.Equal(t, "reconciles during Complete", op.reconciles.Load(), 1)

		op.server.Put(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "a"}})
		time.Sleep(time.Minute)

		expect.Equal(t, "reconciles after the Pod is created", op.reconciles.Load(), 2)
	})
}
