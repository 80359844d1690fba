// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"errors"
	"slices"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/wherry-dev/wherry/cache/internal/decoded"
	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/internal/extension"
)

// errNotSelected is the error for a read in a namespace that does not match NamespaceSelector.
var errNotSelected = fixedError{unknownNamespaceText, "label the namespace to match NamespaceSelector, or use the API reader"}

// logInvalidNamespaces logs each key of an option that is not a valid namespace name. The API
// server returns an empty list for an invalid name, so nothing else would reveal the mistake.
func logInvalidNamespaces(namespaces map[string]Config, option string, log logr.Logger) {
	for name := range namespaces {
		if name != AllNamespaces && len(validation.IsDNS1123Label(name)) > 0 {
			log.Info("A key in the cache options is not a valid namespace name, so it matches no objects",
				"option", option, "key", name,
				"advice", "use one key for each namespace, without spaces or wildcards, or cache.AllNamespaces for all")
		}
	}
}

// selectNamespaces creates the informer that watches the Namespaces matching
// opts.NamespaceSelector. It is separate from the cached kinds, so the user's options for Namespace
// objects do not apply to it.
func selectNamespaces(informers informerMaker, opts *Options) (*informer, error) {
	selector := opts.NamespaceSelector
	if _, all := opts.DefaultNamespaces[AllNamespaces]; all {
		return nil, errors.New("NamespaceSelector has no effect while DefaultNamespaces has AllNamespaces: remove one of them")
	}
	// A selector that matches nothing is sent as an empty string, which the server takes to match
	// everything.
	if labels.MatchesNothing(selector) {
		return nil, errors.New("NamespaceSelector cannot match any namespace: select by a label, or leave it nil")
	}

	gvk := schema.GroupVersionKind{Version: "v1", Kind: "Namespace"}
	mapping := &meta.RESTMapping{Resource: gvk.GroupVersion().WithResource("namespaces"), Scope: meta.RESTScopeRoot}
	scope := newScope(AllNamespaces, Config{LabelSelector: selector, Transform: listwatch.StripManagedFields})
	return informers.make(&metav1.PartialObjectMetadata{}, gvk, mapping, scope, &decoded.Reads{})
}

// An unwatchedError tells a controller that it can stop retrying. It is returned for a read in a
// namespace that does not match NamespaceSelector and from which no handler receives events. The
// controller drops its reconcile requests for that namespace, because new events will enqueue them
// again if the namespace is selected later.
type unwatchedError struct {
	error
	namespace string
}

var _ extension.UnwatchedError = unwatchedError{}

func (e unwatchedError) Unwrap() error              { return e.error }
func (e unwatchedError) UnwatchedNamespace() string { return e.namespace }

// markUnwatched wraps err in an unwatchedError if it is errNotSelected and none of the kinds still
// delivers events from namespace. Otherwise it returns err unchanged.
func markUnwatched(ctx context.Context, kinds []*kind, err error, namespace string) error {
	watches := func(k *kind) bool {
		// As a side effect, informersToRead makes k drop the namespace now. That guarantees a new
		// list, and so new events, if the namespace is selected again.
		_, lookupErr := k.informersToRead(ctx, namespace)
		return k.namespaced && lookupErr == nil && k.hasHandlers()
	}

	if !errors.Is(err, errNotSelected) || slices.ContainsFunc(kinds, watches) {
		return err
	}
	return unwatchedError{err, namespace}
}
