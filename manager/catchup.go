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

// catchUp is called when this replica becomes the leader. A cache that was filled before the
// election may not have received the previous leader's last writes yet, so catchUp lets each of the
// manager's caches catch up with them. See extension.Cache.CatchUp for the cases in which reads can
// still miss a write.
func (l *lifecycle) catchUp(ctx context.Context) {
	var wg sync.WaitGroup
	for _, m := range l.groups[stageCaches].currentMembers() {
		if c, ok := cacheOf(m.Runnable); ok {
			wg.Go(func() { c.CatchUp(ctx) })
		}
	}
	wg.Wait()
}

// cacheOf returns the cache from cache.New that underlies r, if any. r may be the cache itself, a
// wrapper that embeds it, or a cluster that uses it.
func cacheOf(r Runnable) (extension.Cache, bool) {
	c, _ := r.(cache.Cache)
	if cluster, ok := r.(cacheProvider); ok {
		c = cluster.GetCache()
	}
	return embedded.Find[extension.Cache](c)
}
