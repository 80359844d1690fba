// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"fmt"
	"sort"
)

// A QueueSearcher is a Reporter that can find the objects that wait for their first run. They are
// not part of its state, because a queue can be very long.
type QueueSearcher interface {
	// SearchQueue returns the queued objects whose names match, and that have no record.
	SearchQueue(matches func(name string) bool) []Object
}

// maxQueued is how many objects a search takes from the queue of a controller.
const maxQueued = 100

// addQueued adds the objects whose names match, and that so far are only in the queue.
func (c *Controller) addQueued(matches func(name string) bool) {
	var found []Object
	for _, queue := range c.queues {
		found = append(found, queue.SearchQueue(matches)...)
	}
	sort.Slice(found, func(i, j int) bool { return found[i].Name < found[j].Name })

	shown := min(len(found), maxQueued)
	c.Objects, c.MoreQueued = append(c.Objects, found[:shown]...), len(found)-shown
}

// isSaturated reports whether a queued object has to wait, because no worker is free.
func (c *Controller) isSaturated() bool { return c.Workers > 0 && c.busyWorkers() == c.Workers }

// mayBeQueuedFacts is for an object that was not found, although it may be in client-go's queue,
// which cannot be searched. That queue never reports a ready key.
func (c *Controller) mayBeQueuedFacts() []string {
	if !c.isSaturated() || len(c.Ready) > 0 {
		return nil
	}
	return []string{fmt.Sprintf("The object may be waiting in the queue, with %d of %s busy.", c.Workers, counted(c.Workers, "worker"))}
}
