// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"cmp"
	"context"
	"errors"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/internal/restmapping"
)

// lateDiscoveryLimit is how long GetInformer and IndexField wait for discovery if they are called
// with a context whose deadline has already passed.
const lateDiscoveryLimit = time.Second

// setupContext returns the context that GetInformer and IndexField use for discovery. As in
// controller-runtime, these methods add their informer even if ctx is nil or already done. Programs
// pass a canceled context on purpose, to start an informer without waiting for it to sync.
func setupContext(ctx context.Context) (context.Context, context.CancelFunc) {
	switch {
	case ctx == nil:
		return context.Background(), func() {}
	case errors.Is(ctx.Err(), context.Canceled):
		return context.WithoutCancel(ctx), func() {}
	case ctx.Err() != nil:
		return context.WithTimeout(context.WithoutCancel(ctx), lateDiscoveryLimit)
	}
	return ctx, func() {}
}

// mappingOf returns the REST mapping of gvk, which may require discovery requests.
//
// A custom RESTMapper takes no context, so a slow lookup cannot be canceled. While the cache is
// running, mappingOf therefore performs the lookup in a goroutine, and stops waiting for it when
// ctx is done.
func (c *informerCache) mappingOf(ctx context.Context, gvk schema.GroupVersionKind) (*meta.RESTMapping, error) {
	ctx = cmp.Or(ctx, context.Background())
	results := c.startLookup(gvk)
	if results == nil {
		return restmapping.Lookup(ctx, c.mapper, gvk)
	}

	select {
	case result := <-results:
		return result.mapping, result.err
	case <-ctx.Done():
		return nil, listwatch.TimeoutError(ctx, gvk)
	}
}

type lookupResult struct {
	mapping *meta.RESTMapping
	err     error
}

// startLookup looks up gvk in a goroutine that is tied to the cache's lifetime, and returns a
// channel for the result. It returns nil if the cache is not running.
func (c *informerCache) startLookup(gvk schema.GroupVersionKind) <-chan lookupResult {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.ctx == nil || c.ctx.Err() != nil {
		return nil
	}

	results := make(chan lookupResult, 1)
	c.running.Go(func() {
		mapping, err := restmapping.Lookup(c.ctx, c.mapper, gvk)
		results <- lookupResult{mapping, err}
	})
	return results
}
