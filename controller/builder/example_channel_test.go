// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder_test

// The example of "Events from outside the cluster" in docs/controllers.md.

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
)

// watchChannel adds a controller to mgr, and returns the channel that it watches.
func watchChannel(mgr ctrl.Manager, r reconcile.Reconciler) (chan<- event.GenericEvent, error) {
	changes := make(chan event.GenericEvent)
	err := ctrl.NewControllerManagedBy(mgr).For(&appsv1.Deployment{}).
		WatchesRawSource(source.Channel(changes, &handler.EnqueueRequestForObject{})).
		Complete(r)
	return changes, err
}

func notify(ctx context.Context, changes chan<- event.GenericEvent, namespace, name string) error {
	obj := &appsv1.Deployment{Namespace: namespace, Name: name}
	select {
	case changes <- event.GenericEvent{Object: obj}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// An event on the channel starts a reconcile, although nothing in the cluster has changed.
func TestGuideChannelStartsAReconcile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls journal
		r := reconcile.Func(func(_ context.Context, req ctrl.Request) (ctrl.Result, error) {
			calls.add(req.String())
			return ctrl.Result{}, nil
		})
		var changes chan<- event.GenericEvent
		operate(t, servertest.New(), silent, func(mgr ctrl.Manager) (err error) {
			changes, err = watchChannel(mgr, r)
			return err
		})

		if err := notify(t.Context(), changes, "shop", "web"); err != nil {
			t.Fatal(err)
		}

		if got, want := calls.read(), []string{"shop/web"}; !slices.Equal(got, want) {
			t.Errorf("reconciled %q, want %q", got, want)
		}
	})
}

// Nothing reads the channel in a replica that is not the leader. A sender must not hang there.
func TestGuideChannelWithoutAReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		err := notify(ctx, make(chan event.GenericEvent), "shop", "web")

		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got the error %v, want %v", err, context.DeadlineExceeded)
		}
	})
}
