// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/reads"
	"github.com/wherry-dev/wherry/manager"
)

// Package keep may skip an unchanged child only if every change to that child queues its owner.
// reads.IsWatched tells it so. Here the owner is a Pod, and the child is a Secret.
func TestWhereChildrenMayBeSkipped(t *testing.T) {
	child := &corev1.Secret{}
	expectWatched := func(name string, want bool, configure func(*fixture) *builder.Builder) {
		withFixture(t, manager.Options{}, func(f *fixture) {
			f.startController(configure(f), func(ctx context.Context, req reconcile.Request) error {
				err := f.getSecret(ctx, req)
				got := reads.IsWatched(ctx, schema.GroupKind{Kind: "Secret"})
				expect.Equal(f, name+": IsWatched", got, want)
				return err
			})
			f.wantReconciled(name, "a") // The check has run for the fixture's Pod.
		})
	}

	expectWatched("no watch", false, func(f *fixture) *builder.Builder {
		return f.podBuilder()
	})

	expectWatched("Owns", true, func(f *fixture) *builder.Builder {
		return f.podBuilder().Owns(child)
	})
	expectWatched("Owns another kind", false, func(f *fixture) *builder.Builder {
		return f.podBuilder().Owns(&corev1.ConfigMap{})
	})
	expectWatched("Owns with a predicate", false, func(f *fixture) *builder.Builder {
		return f.podBuilder().Owns(child, dropAllEvents)
	})
	expectWatched("Owns with an event filter", false, func(f *fixture) *builder.Builder {
		return f.podBuilder().Owns(child).WithEventFilter(predicate.GenerationChangedPredicate{})
	})
	expectWatched("Owns only metadata", false, func(f *fixture) *builder.Builder {
		return f.podBuilder().Owns(child, builder.OnlyMetadata)
	})

	expectWatched("Watches queues the Pod", true, func(f *fixture) *builder.Builder {
		return f.podBuilder().Watches(child, f.enqueueOwner(&corev1.Pod{}))
	})
	expectWatched("Watches queues another owner", false, func(f *fixture) *builder.Builder {
		return f.podBuilder().Watches(child, f.enqueueOwner(&corev1.Node{}))
	})
	expectWatched("Watches queues the Secret", false, func(f *fixture) *builder.Builder {
		return f.podBuilder().Watches(child, &handler.EnqueueRequestForObject{})
	})

	expectWatched("TrackReads", true, func(f *fixture) *builder.Builder {
		return f.podBuilder().TrackReads()
	})
	expectWatched("TrackReads and Owns", true, func(f *fixture) *builder.Builder {
		return f.podBuilder().TrackReads().Owns(child)
	})
	expectWatched("TrackReads and Owns with a predicate", false, func(f *fixture) *builder.Builder {
		return f.podBuilder().TrackReads().Owns(child, dropAllEvents)
	})
}

func (f *fixture) enqueueOwner(ownerType client.Object) handler.EventHandler {
	return handler.EnqueueRequestForOwner(f.mgr.GetScheme(), f.mgr.GetRESTMapper(), ownerType)
}
