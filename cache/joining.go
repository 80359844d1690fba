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

// A namespace is joining if an own write has given it the labels of NamespaceSelector, and the watch of namespaces has not brought
// that yet. Only that watch changes the members of a kind. Until then, reads in the namespace go to the API server.

// informersWithJoining is informersToRead, and adds an informer that does not run for each joining namespace of the read.
func (k *kind) informersWithJoining(ctx context.Context, namespace string, ignoresOwnWrites bool) ([]*informer, error) {
	// This comes first. If no own write is unconfirmed now, the members that are read next have every namespace that has joined.
	if k.selected == nil || ignoresOwnWrites || k.selected.consistent.Unconfirmed() == 0 {
		return k.informersToRead(ctx, namespace)
	}

	informers, err := k.informersToRead(ctx, namespace)
	mayLackOne := errors.Is(err, errNotSelected) || err == nil && namespace == AllNamespaces
	if !mayLackOne {
		return informers, err
	}

	selected, selectedErr := k.selectedWithOwnWrites(ctx, namespace)
	if selectedErr != nil {
		return nil, fmt.Errorf("find the namespaces of NamespaceSelector: %w", selectedErr)
	}
	informers, err = k.informersToRead(ctx, namespace) // usually, the event has arrived meanwhile
	if err != nil && !errors.Is(err, errNotSelected) {
		return nil, err
	}

	// A selected namespace that still has no informer is joining.
	for _, i := range informers {
		delete(selected, i.scope.Namespace)
	}
	if len(selected) == 0 {
		return informers, err
	}
	joining, err := k.joiningInformers(selected)
	return slices.Concat(informers, joining), err
}

// selectedWithOwnWrites returns the selected namespaces of the kind's shard that a read covers.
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

// joiningInformers makes the informers for one read. They have the options and indexes that the members will have.
func (k *kind) joiningInformers(namespaces map[string]bool) (informers []*informer, err error) {
	for _, sc := range k.scopes(slices.Collect(maps.Keys(namespaces))) {
		if !namespaces[sc.Namespace] {
			continue // one of DefaultNamespaces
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
