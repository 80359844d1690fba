// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"sync"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
)

// catchUp returns when reads from the caches show the last writes of the former
// leader. A cache that was filled before the election may lack them.
func (l *lifecycle) catchUp(ctx context.Context) {
	var work sync.WaitGroup
	for _, m := range l.groups[stageCaches].currentMembers() {
		if ours, ok := cacheOf(m.Runnable); ok {
			work.Go(func() { ours.CatchUp(ctx) })
		}
	}
	work.Wait()
}

// cacheOf returns the result of cache.New that a cluster has, or that a cache is or embeds.
func cacheOf(r Runnable) (extension.Cache, bool) {
	c, _ := r.(cache.Cache)
	if cluster, ok := r.(cacheProvider); ok {
		c = cluster.GetCache()
	}
	return embedded.Find[extension.Cache](c)
}
