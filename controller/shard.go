// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"

	"github.com/wherry-dev/wherry/controller/internal/unfinished"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// owns reports whether this controller should reconcile a key that a worker took from the queue.
// Without sharding, the answer is always yes. With sharding, owns asks the shard's router. It drops
// a key that belongs to another shard, and schedules a retry if the router cannot tell.
func (c *controller[request]) owns(ctx context.Context, r *run[request], taken priorityqueue.Taken[request]) bool {
	if c.router == nil {
		return true
	}
	req, ok := any(taken.Key).(reconcile.Request)
	if !ok {
		return true
	}

	// Tell the router which sources queued the key. Requeues and retries come from no source.
	var sources []string
	causes, _ := taken.Causes()
	for _, cause := range causes {
		if cause.Event != priorityqueue.Requeued && cause.Event != priorityqueue.Retried {
			sources = append(sources, cause.Source)
		}
	}

	owned, err := c.router.Owns(ctx, req.NamespacedName, sources)
	if err != nil && ctx.Err() == nil && !hasLeft(req, err) {
		c.log().Error(err, "Cannot find out which shard has an object, will retry", "namespace", req.Namespace, "name", req.Name)
		r.queue.AddRateLimited(taken.Key)
	} else if !owned {
		// The key is not this shard's responsibility, so discard all state that is kept for it.
		r.queue.Forget(taken.Key)
		r.unfinished.Put(taken.Key, unfinished.Finished)
		c.history.Forget(taken.Key)
	}
	return owned && err == nil
}
