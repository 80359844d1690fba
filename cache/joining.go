// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/wherry-dev/wherry/cache/internal/consistency"
	"github.com/wherry-dev/wherry/cache/internal/store"
	"github.com/wherry-dev/wherry/client"
)

// Suppose that a reconciler labels a Namespace so that it matches NamespaceSelector, and
// immediately reads a Secret in it. The read should succeed, because reads reflect the writes of
// the cache's own client (own writes). But informers for the namespace are added only when the
// watch of Namespaces delivers the new label.
//
// Until then, we say that the namespace is joining. This file serves reads in a joining namespace
// through a temporary informer, which forwards them to the API server.

// informersWithJoining is like informersToRead, but adds a temporary informer for each joining
// namespace that the read covers.
func (k *kind) informersWithJoining(ctx context.Context, namespace string, ignoresOwnWrites bool) ([]*informer, error) {
	// Check for writes to Namespaces that the watch has yet to deliver, and only then look up the
	// informers. In the opposite order, we would miss a namespace whose event arrived between the two
	// steps.
	if k.selected == nil || ignoresOwnWrites || k.selected.consistent.Unconfirmed() == 0 {
		return k.informersToRead(ctx, namespace)
	}

	informers, err := k.informersToRead(ctx, namespace)
	if errors.Is(err, errNotSelected) {
		return k.informersAfterOwnWrites(ctx, namespace) // an own write may have selected it
	}
	if err != nil {
		return nil, err
	}
	if namespace == AllNamespaces {
		return k.informersAfterOwnWrites(ctx, namespace) // an own write may have selected one more
	}
	return informers, nil
}

// informersAfterOwnWrites waits briefly for the events of own writes to Namespaces. It then returns
// the informers for namespace, including a temporary one for each namespace that is still joining.
func (k *kind) informersAfterOwnWrites(ctx context.Context, namespace string) ([]*informer, error) {
	selected, err := k.selectedWithOwnWrites(ctx, namespace)
	if err != nil {
		return nil, fmt.Errorf("list namespaces matching NamespaceSelector: %w", err)
	}

	// The events usually arrive during that wait, so there may be new informers by now.
	permanent, err := k.informersToRead(ctx, namespace)
	notSelected := errors.Is(err, errNotSelected)
	if err != nil && !notSelected {
		return nil, err
	}

	joining := withoutInformer(selected, permanent)
	if len(joining) == 0 {
		if notSelected {
			return nil, err // the own writes have not selected the namespace either
		}
		return permanent, nil
	}

	temporary, err := k.joiningInformers(joining)
	if err != nil {
		return nil, err
	}
	return slices.Concat(permanent, temporary), nil
}

// withoutInformer deletes the namespaces of the informers from the given set, and returns the set.
func withoutInformer(namespaces map[string]bool, informers []*informer) map[string]bool {
	for _, i := range informers {
		delete(namespaces, i.scope.Namespace)
	}
	return namespaces
}

// selectedWithOwnWrites returns the namespaces in the kind's shard that match NamespaceSelector
// once own writes are taken into account. Unless namespace is AllNamespaces, it checks only that
// namespace.
func (k *kind) selectedWithOwnWrites(ctx context.Context, namespace string) (map[string]bool, error) {
	req := consistency.Request{Key: client.ObjectKey{Name: namespace}}
	if namespace == AllNamespaces {
		req.Query = &store.Query{}
	}

	found, err := k.selected.consistent.Read(ctx, req)
	selected := map[string]bool{}
	for _, item := range found {
		if hasNamespace(k.shard, item.Key) {
			selected[item.Key] = true
		}
	}
	return selected, err
}

// joiningInformers creates a temporary informer for each of the namespaces. These informers never
// run, and serve only a single read. They have the same options and indexes as the permanent
// informers that will follow, so that the read returns the same result.
func (k *kind) joiningInformers(namespaces map[string]bool) (informers []*informer, err error) {
	for _, sc := range k.scopes(slices.Collect(maps.Keys(namespaces))) {
		if !namespaces[sc.Namespace] {
			continue // scopes also returns those of DefaultNamespaces
		}

		sc.Shard = k.shard
		i, err := k.newInformer(sc)
		if err == nil {
			err = i.store.AddIndexers(k.usersIndexes())
		}
		if err != nil {
			return nil, fmt.Errorf("cache %s: %w", k.gvk, err)
		}

		i.joining = true
		informers = append(informers, i)
	}
	return informers, nil
}
