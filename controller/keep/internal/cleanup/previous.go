// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/conditions"
	"github.com/wherry-dev/wherry/controller/keep/internal/live"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/internal/restmapping"
)

// If a Database switches from one Secret to another, its finalizer is still on the first, and on any
// copy of it. This file finds those previous objects and releases them.

// findPrevious returns the objects other than d.used that may be protected for the user, in the same
// namespace. It lists them only if it has to, because one list for each user would cost quadratic time.
func (d *dependency) findPrevious(ctx context.Context) ([]client.Object, error) {
	remembered := d.recallProtection()
	switch {
	case remembered.isComplete && (!remembered.hasObject() || remembered.object.name == d.used.GetName()):
		return nil, nil // the user is new, or has not switched
	case remembered.isComplete:
		// The user has switched, and the process knows from which object.
		key := client.ObjectKey{Namespace: remembered.object.namespace, Name: remembered.object.name}
		previous := live.Blank(live.Metadata(d.usedKind), d.usedKind, key)
		if err := live.Get(ctx, d.client, previous); err != nil {
			return nil, client.IgnoreNotFound(restmapping.WithoutFalseNotFound(ctx, d.client, previous, err))
		}
		return []client.Object{previous}, nil
	case !remembered.isKnown && d.hasSharedFinalizer(d.used) && isReadyAsItIs(d.user):
		return nil, nil // the operator has restarted, but the user has not changed in the meantime
	}
	return d.listPrevious(ctx)
}

// isReadyAsItIs reports whether a reconcile has succeeded for obj's current generation.
func isReadyAsItIs(obj client.Object) bool {
	ready := meta.FindStatusCondition(*conditions.Of(obj), names.Ready)
	return ready != nil && ready.Status == metav1.ConditionTrue && ready.ObservedGeneration == obj.GetGeneration()
}

// listPrevious returns the objects other than d.used that have the used-by finalizer or the shared
// one, in the same namespace.
func (d *dependency) listPrevious(ctx context.Context) (previous []client.Object, err error) {
	all := live.MetadataList(d.usedKind)
	if err := d.client.List(ctx, all, client.InNamespace(d.used.GetNamespace())); err != nil {
		return nil, fmt.Errorf("look for a %s that was used earlier: %w", d.usedKind.Kind, err)
	}

	for i := range all.Items {
		item := &all.Items[i]
		if item.Name != d.used.GetName() && (d.hasUsedByFinalizer(item) || d.hasSharedFinalizer(item)) {
			item.SetGroupVersionKind(d.usedKind)
			previous = append(previous, item)
		}
	}
	return previous, nil
}

// release removes the used-by finalizer from objects, and also the shared one if no user relies on it.
func (d *dependency) release(ctx context.Context, objects []client.Object) error {
	for _, obj := range objects {
		if err := removeFinalizerQuietly(ctx, d.client, obj, d.id.usedByFinalizer); err != nil {
			return fmt.Errorf("remove a finalizer from %s %s: %w", d.usedKind.Kind, obj.GetName(), err)
		}
		if err := d.sharedFinalizerOn(obj).removeIfUnused(ctx); err != nil {
			return err
		}
	}
	return nil
}
