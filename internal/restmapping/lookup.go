// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package restmapping

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// contextMapper matches the result of apiutil.NewDynamicRESTMapper, whose lookups can be cancelled.
//
// ResetVersion is included only to exclude other mappers. One of those might inherit
// RESTMappingWithContext from an embedded type, and calling it would bypass the mapper's own
// RESTMapping.
type contextMapper interface {
	ResetVersion(gv schema.GroupVersion)
	RESTMappingWithContext(ctx context.Context, kind schema.GroupKind, versions ...string) (*meta.RESTMapping, error)
}

// Lookup returns the REST mapping of kind. With Wherry's own mapper, it stops waiting for the
// server when ctx ends, but still finds a kind that the mapper already knows.
//
// ctx may be nil, because some callers of event handlers pass a nil context.
func Lookup(ctx context.Context, mapper meta.RESTMapper, kind schema.GroupVersionKind) (*meta.RESTMapping, error) {
	if m, ok := mapper.(contextMapper); ok && ctx != nil {
		return m.RESTMappingWithContext(ctx, kind.GroupKind(), kind.Version)
	}
	return mapper.RESTMapping(kind.GroupKind(), kind.Version)
}

// Discover preloads kind into the mapper, giving up when ctx ends. Call it before a lookup that
// takes no context, such as a client's IsObjectNamespaced.
//
// It returns nil once the server has answered, whether or not the kind exists. It does nothing if
// the mapper's lookups cannot be cancelled.
func Discover(ctx context.Context, mapper meta.RESTMapper, kind schema.GroupVersionKind) error {
	if _, ok := mapper.(contextMapper); !ok {
		return nil
	}

	_, err := Lookup(ctx, mapper, kind)
	if err == nil || meta.IsNoMatchError(err) {
		return nil
	}
	// Use the same text as apiutil.IsGVKNamespaced, because programs match on it.
	return fmt.Errorf("failed to get restmapping: %w", err)
}
