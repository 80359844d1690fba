// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"fmt"
	"time"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

// Stalled serves the manager's health check. It returns an error if an informer has been behind for longer than limit although
// the API server has answered all that time. That takes requests, so it is tracked only from the first call on.
func (c *informerCache) Stalled(limit time.Duration) error {
	for _, i := range c.allInformers() {
		i.counts.stallsWanted.Store(true)
		if behind := time.Duration(i.counts.stalledFor.Load()); behind > limit {
			return fmt.Errorf("the cache of %s has been behind for %s although the API server answers", i.gvk, behind)
		}
	}
	return nil
}

// trackStall is called once in each maintenanceInterval. A restart would not help with the first list, nor with a refusal.
func (i *informer) trackStall(ctx context.Context) {
	if i.counts.stallsWanted.Load() && isClosed(i.synced) && (i.counts.watches.Load() == 0 || i.isLate()) &&
		!isRefusal(i.lister.health.latestError()) && i.learnVersion(ctx, i.writes.Pending(ownwrites.Selection{})) == nil {
		i.counts.stalledFor.Add(int64(maintenanceInterval))
	} else {
		i.counts.stalledFor.Store(0)
	}
}
