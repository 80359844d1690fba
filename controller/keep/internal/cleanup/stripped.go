// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

import (
	"context"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
)

// A strippedCache lets ReleaseAbandoned watch Secrets without keeping their contents in memory.
// Watching only metadata is not enough, because an annotation can contain a copy of the Secret's
// data, so GetInformer returns a metadata informer that also strips annotations. TrackReads uses
// the same informer for objects that were read from the API server, so the two share one watch.
type strippedCache struct{ cache.Cache }

// informerFeed is implemented by the extension.Feed of package cache. ok is false if the stripped
// informer cannot be used, because the cache has a field selector for the kind.
type informerFeed interface {
	Informer() (_ cache.Informer, ok bool, _ error)
}

// GetInformer returns the stripped informer for obj, which must be a PartialObjectMetadata. It
// falls back to the ordinary informer if the cache offers no stripped one.
func (c strippedCache) GetInformer(ctx context.Context, obj client.Object, opts ...cache.InformerGetOption) (cache.Informer, error) {
	wherryCache, ok := embedded.Find[extension.Cache](c.Cache)
	if !ok {
		return c.Cache.GetInformer(ctx, obj, opts...)
	}

	// The cache picks the stripped informer for reads that bypass it, so describe this one as Live.
	feed, err := wherryCache.FeedOf(ctx, extension.Read{
		Kind: obj.GetObjectKind().GroupVersionKind(),
		Into: obj,
		Live: true,
	})
	if err != nil {
		return nil, err
	}
	if feed, ok := feed.(informerFeed); ok {
		informer, ok, err := feed.Informer()
		if ok {
			return informer, err
		}
	}

	return c.Cache.GetInformer(ctx, obj, opts...)
}
