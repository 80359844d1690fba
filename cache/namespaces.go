// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	toolscache "k8s.io/client-go/tools/cache"
)

var errNotSelected = fixedError{unknownNamespaceText, "give the namespace the labels of NamespaceSelector, or read with the API reader"}

// selectNamespaces makes the informer of the namespaces that match a selector. It belongs to no kind, so the user's options for
// Namespaces do not apply to it.
func (c *informerCache) selectNamespaces(selector labels.Selector) (*informer, error) {
	if _, all := c.settings.namespaces[AllNamespaces]; all {
		return nil, errors.New("NamespaceSelector has no effect while DefaultNamespaces has AllNamespaces: remove one of them")
	}
	if labels.MatchesNothing(selector) { // its text would select everything
		return nil, errors.New("NamespaceSelector can match no namespace: give it a label, or leave it nil")
	}
	gvk := namespaceKind.WithVersion("v1")
	mapping := &meta.RESTMapping{Resource: gvk.GroupVersion().WithResource("namespaces"), Scope: meta.RESTScopeRoot}
	return c.newInformerOf(&metav1.PartialObjectMetadata{}, gvk, mapping, newScope(AllNamespaces, Config{LabelSelector: selector, Transform: stripManagedFields}))
}

// memberChanges yields when the kind's first informers are known, and then whenever it may have new ones, until ctx is done.
func (k *kind) memberChanges(ctx context.Context) iter.Seq[struct{}] {
	return func(yield func(struct{}) bool) {
		if k.selected == nil {
			for yield(struct{}{}) {
				select {
				case <-k.changed:
				case <-ctx.Done():
					return
				}
			}
			return
		}
		changed := make(chan struct{}, 1)
		notify := func(any) {
			select {
			case changed <- struct{}{}:
			default:
			}
		}
		r, err := k.selected.shared.AddEventHandlerWithResyncPeriod(toolscache.ResourceEventHandlerFuncs{AddFunc: notify, DeleteFunc: notify}, 0)
		if err != nil {
			return // the cache has stopped
		}
		defer func() { _ = k.selected.shared.RemoveEventHandler(r) }()
		for next := k.selected.synced; k.selected.await(next, ctx.Done(), nil); next = changed {
			if err := k.updateMembers(); err != nil {
				k.selected.lister.health.log.Error(err, "A selected namespace cannot be cached", "for", k.gvk.String())
			}
			if !yield(struct{}{}) {
				return
			}
		}
	}
}

// informersToRead is informersFor with the latest selected namespaces: the event of one kind may lead to a read of another
// before that has followed.
func (k *kind) informersToRead(ctx context.Context, namespace string) ([]*informer, error) {
	if at := k.members.Load().selectedAt; k.selected != nil && (at == "" || at != k.selected.storeVersion()) {
		if err := k.selected.waitForSync(ctx, k.stopped); err != nil {
			return nil, fmt.Errorf("find the namespaces of NamespaceSelector: %w", err)
		}
		if err := k.updateMembers(); err != nil {
			return nil, err
		}
	}
	return k.informersFor(namespace)
}

// unwatchedError is the error of a read in a namespace that is not selected, and from which no handler gets events. A
// controller drops its keys in that namespace, because it gets them again if the namespace comes back.
type unwatchedError struct {
	error
	namespace string
}

func (e unwatchedError) Unwrap() error              { return e.error }
func (e unwatchedError) UnwatchedNamespace() string { return e.namespace }

// markUnwatched returns an unwatchedError for err if it is one.
func (c *informerCache) markUnwatched(ctx context.Context, err error, namespace string) error {
	watches := func(k *kind) bool {
		_, unknown := k.informersToRead(ctx, namespace) // every kind must see it leave, to list it again later
		return k.namespaced && unknown == nil && k.hasHandlers()
	}
	if !errors.Is(err, errNotSelected) || slices.ContainsFunc(c.allKinds(), watches) {
		return err
	}
	return unwatchedError{err, namespace}
}
