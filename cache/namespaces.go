// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache/internal/decoded"
	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/internal/extension"
)

var errNotSelected = fixedError{unknownNamespaceText, "give the namespace the labels of NamespaceSelector, or read with the API reader"}

// selectNamespaces makes the informer of the namespaces that match a selector. It belongs to no kind, so the user's options for
// Namespaces do not apply to it.
func selectNamespaces(informers informerMaker, opts *Options) (*informer, error) {
	selector := opts.NamespaceSelector
	if _, all := opts.DefaultNamespaces[AllNamespaces]; all {
		return nil, errors.New("NamespaceSelector has no effect while DefaultNamespaces has AllNamespaces: remove one of them")
	}
	if labels.MatchesNothing(selector) { // its text would select everything
		return nil, errors.New("NamespaceSelector can match no namespace: give it a label, or leave it nil")
	}
	gvk := schema.GroupVersionKind{Version: "v1", Kind: "Namespace"}
	mapping := &meta.RESTMapping{Resource: gvk.GroupVersion().WithResource("namespaces"), Scope: meta.RESTScopeRoot}
	scope := newScope(AllNamespaces, Config{LabelSelector: selector, Transform: listwatch.StripManagedFields})
	return informers.make(&metav1.PartialObjectMetadata{}, gvk, mapping, scope, &decoded.Reads{})
}

// unwatchedError is the error of a read in a namespace that has left.
type unwatchedError struct {
	error
	namespace string
}

var _ extension.UnwatchedError = unwatchedError{}

func (e unwatchedError) Unwrap() error              { return e.error }
func (e unwatchedError) UnwatchedNamespace() string { return e.namespace }

// markUnwatched returns an unwatchedError for err if it is one.
func markUnwatched(ctx context.Context, kinds []*kind, err error, namespace string) error {
	watches := func(k *kind) bool {
		_, unknown := k.informersToRead(ctx, namespace) // every kind must see it leave, to list it again later
		return k.namespaced && unknown == nil && k.hasHandlers()
	}
	if !errors.Is(err, errNotSelected) || slices.ContainsFunc(kinds, watches) {
		return err
	}
	return unwatchedError{err, namespace}
}
