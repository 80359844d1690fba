// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

// The outer manager has no election, so every replica would run a controller that is meant for the
// leader alone.
func TestOuterManagerRefusesAnElectedController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newWorld(t, 1)
		replica := cluster.start("a", 2)
		defer cluster.end(replica)
		nothing := reconcile.Func(func(context.Context, ctrl.Request) (ctrl.Result, error) { return ctrl.Result{}, nil })

		err := ctrl.NewControllerManagedBy(replica.Manager).Named("refused").For(&corev1.ConfigMap{}).Complete(nothing)

		expect.Contains(t, "error", fmt.Sprint(err), `controller "refused" needs leader election`)
		expect.Contains(t, "error", fmt.Sprint(err), "shards.Options.Setup")
	})
}

// What does not ask for leadership still runs in the outer manager.
func TestOuterManagerRunsWhatIsForEveryReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newWorld(t, 1)
		replica := cluster.start("a", 2)
		defer cluster.end(replica)
		var ran lineRecorder
		function := manager.RunnableFunc(func(context.Context) error {
			ran.add("function")
			return nil
		})
		reconciler := reconcile.Func(func(context.Context, ctrl.Request) (ctrl.Result, error) {
			ran.add("controller")
			return ctrl.Result{}, nil
		})

		expect.ErrorIs(t, "Add", replica.Add(function), nil)
		settle()
		ran.wantExactly(t, "after Add", "function")

		err := ctrl.NewControllerManagedBy(replica.Manager).Named("everywhere").For(&corev1.ConfigMap{}).
			WithOptions(controller.Options{NeedLeaderElection: new(false)}).Complete(reconciler)
		expect.ErrorIs(t, "Complete", err, nil)
		settle()
		ran.wantExactly(t, "after Complete", "controller")
	})
}
