// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/client/apiutil"
)

// newSharedInformer makes the informer of client-go, or has the user's NewInformer make it.
func (s *Source) newSharedInformer(example runtime.Object) (toolscache.SharedIndexInformer, error) {
	indexers := toolscache.Indexers{toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc}
	if s.config.NewInformer != nil {
		return s.newUsersInformer(indexers)
	}
	description := fmt.Sprintf("%T", example) // as client-go would describe it
	if apiutil.FormOf(example) == apiutil.Unstructured {
		description = s.gvk.String()
	}
	// Without an example, it also takes objects that are packed, transformed or set aside.
	shared := toolscache.NewSharedIndexInformerWithOptions(&toolscache.ListWatch{ListWithContextFunc: s.listAll, WatchFuncWithContext: s.watch}, nil,
		toolscache.SharedIndexInformerOptions{ResyncPeriod: spread(s.scope.SyncPeriod), Indexers: indexers, ObjectDescription: description})
	return shared, shared.SetWatchErrorHandlerWithContext(s.reflectorFailed)
}

// spread varies a resync period by up to 10 %, so that kinds are not resynced all at the same time.
func spread(d time.Duration) time.Duration {
	return time.Duration(float64(d) * (0.9 + 0.2*rand.Float64()))
}

// Informer returns the informer of client-go. Its handlers and its Indexer get objects as they are stored.
func (s *Source) Informer() toolscache.SharedIndexInformer { return informer{s.shared, s} }

// informer keeps the source's hooks in place when a program sets its own.
type informer struct {
	toolscache.SharedIndexInformer
	of *Source
}

// HasStarted is a method of client-go's informer that its interface lacks.
func (i informer) HasStarted() bool {
	inner, ok := i.SharedIndexInformer.(interface{ HasStarted() bool })
	return ok && inner.HasStarted()
}

func (i informer) SetWatchErrorHandler(handler toolscache.WatchErrorHandler) error {
	return i.SetWatchErrorHandlerWithContext(func(_ context.Context, r *toolscache.Reflector, err error) { handler(r, err) })
}

// SetWatchErrorHandlerWithContext replaces the handler of the options. Reads that wait still learn of each failure.
func (i informer) SetWatchErrorHandlerWithContext(handler toolscache.WatchErrorHandlerWithContext) error {
	if handler == nil {
		return i.SharedIndexInformer.SetWatchErrorHandlerWithContext(i.of.health.reflectorFailed)
	}
	return i.SharedIndexInformer.SetWatchErrorHandlerWithContext(func(ctx context.Context, r *toolscache.Reflector, err error) {
		handler(ctx, r, err)
		i.of.health.failedQuietly(err)
	})
}

// SetTransform replaces the transform of the scope, so that it gets decoded objects, also those of live reads.
func (i informer) SetTransform(transform toolscache.TransformFunc) error {
	i.of.scope.Transform = transform
	if i.of.config.NewInformer != nil {
		return i.SharedIndexInformer.SetTransform(i.of.transform)
	}
	return nil
}
