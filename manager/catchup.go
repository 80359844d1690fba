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
	g := l.groups[stageCaches]
	g.mu.Lock()
	members := g.members
	g.mu.Unlock()
	var work sync.WaitGroup
	for _, r := range members {
		c, _ := r.(cache.Cache)
		if cluster, ok := r.(cacheProvider); ok {
			c = cluster.GetCache()
		}
		if ours, ok := embedded.Find[extension.Cache](c); ok {
			work.Go(func() { ours.CatchUp(ctx) })
		}
	}
	work.Wait()
}
