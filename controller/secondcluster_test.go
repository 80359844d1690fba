// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A key is retried if another cluster's cache does not watch its namespace yet, because no event
// will announce that it does.
func TestUnwatchedNamespaceOfASecondClusterIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		op := newOperator(t, exitOnLeaseLoss)
		tenantLabels := labels.Set{"tenant": "true"}
		second := op.newCluster(func(o *cluster.Options) { o.Cache.NamespaceSelector = tenantLabels.AsSelector() })
		op.mustAdd(second)
		var hasRead atomic.Bool
		reconciler := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
			err := second.GetClient().Get(ctx, req.NamespacedName, &corev1.ConfigMap{})
			hasRead.Store(err == nil)
			return reconcile.Result{}, err
		})
		must(t, builder.ControllerManagedBy(op.mgr).For(&corev1.ConfigMap{}).Complete(reconciler))
		op.startManager()
		expect.Equal(t, "read before the namespace matches", hasRead.Load(), false)

		op.server.Put(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "ns", Labels: tenantLabels}})
		time.Sleep(5 * time.Minute)

		expect.Equal(t, "read after it matches", hasRead.Load(), true)
	})
}
