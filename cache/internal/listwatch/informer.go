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

// newSharedInformer creates the client-go informer, with the user's NewInformer if that is set.
func (s *Source) newSharedInformer(example runtime.Object) (toolscache.SharedIndexInformer, error) {
	indexers := toolscache.Indexers{toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc}
	if s.config.NewInformer != nil {
		return s.newUsersInformer(indexers)
	}

	description := fmt.Sprintf("%T", example) // as client-go would describe it
	if apiutil.FormOf(example) == apiutil.Unstructured {
		description = s.gvk.String()
	}

	// Pass no example object, which turns off the reflector's type check. The objects may be
	// packed, transformed into another type, or placeholders for unreadable objects.
	shared := toolscache.NewSharedIndexInformerWithOptions(
		&toolscache.ListWatch{ListWithContextFunc: s.listAll, WatchFuncWithContext: s.watch},
		nil,
		toolscache.SharedIndexInformerOptions{
			ResyncPeriod:      jitter(s.scope.SyncPeriod),
			Indexers:          indexers,
			ObjectDescription: description,
		})
	return shared, shared.SetWatchErrorHandlerWithContext(s.reflectorFailed)
}

// jitter varies a resync period by up to 10 %, so that not all kinds resync at the same time.
func jitter(d time.Duration) time.Duration {
	return time.Duration(float64(d) * (0.9 + 0.2*rand.Float64()))
}

// Informer returns the client-go informer. Its handlers and its Indexer see objects in their stored
// form, which may be packed.
func (s *Source) Informer() toolscache.SharedIndexInformer { return informer{s.shared, s} }

// informer wraps the client-go informer, so that a program that sets its own error handler or
// transform does not bypass the source.
type informer struct {
	toolscache.SharedIndexInformer
	source *Source
}

// HasStarted forwards a method that client-go's informer has, but that the SharedIndexInformer
// interface does not declare.
func (i informer) HasStarted() bool {
	inner, ok := i.SharedIndexInformer.(interface{ HasStarted() bool })
	return ok && inner.HasStarted()
}

func (i informer) SetWatchErrorHandler(handler toolscache.WatchErrorHandler) error {
	return i.SetWatchErrorHandlerWithContext(func(_ context.Context, r *toolscache.Reflector, err error) { handler(r, err) })
}

// SetWatchErrorHandlerWithContext replaces Config.WatchErrorHandler, or restores it if handler is
// nil. Reads that wait for the informer still learn of each failure.
func (i informer) SetWatchErrorHandlerWithContext(handler toolscache.WatchErrorHandlerWithContext) error {
	if handler == nil {
		return i.SharedIndexInformer.SetWatchErrorHandlerWithContext(i.source.reflectorFailed)
	}
	return i.SharedIndexInformer.SetWatchErrorHandlerWithContext(func(ctx context.Context, r *toolscache.Reflector, err error) {
		handler(ctx, r, err)
		i.source.health.failedQuietly(err)
	})
}

// SetTransform replaces the scope's transform. Unlike a transform on the client-go informer, the
// scope's transform receives decoded objects and also applies to live reads.
func (i informer) SetTransform(transform toolscache.TransformFunc) error {
	i.source.scope.Transform = transform
	if i.source.config.NewInformer != nil {
		// A user's informer applies the transform itself.
		return i.SharedIndexInformer.SetTransform(i.source.transform)
	}
	return nil
}
