// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"slices"
	"time"

	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// A listableQueue tells which keys it holds, and when they are due. client-go's queue does not.
type listableQueue[request comparable] interface {
	Keys() []request
	InspectKeys([]request) (map[int]int, int, map[request]time.Time)
}

// SearchQueue implements debugpage.QueueSearcher.
func (r *Recorder[request]) SearchQueue(matches func(name string) bool) (found []debugpage.Object) {
	r.mu.Lock()
	queue, ok := r.queue.(listableQueue[request])
	r.mu.Unlock()
	if !ok {
		return nil
	}

	// A queue can be long, so compare the names without the lock, which the workers need.
	keys := slices.DeleteFunc(queue.Keys(), func(key request) bool { return !matches(nameOfKey(key)) })
	_, _, dueTimes := queue.InspectKeys(keys)

	r.mu.Lock()
	defer r.mu.Unlock()
	for key, due := range dueTimes {
		if r.objects[key] == nil {
			found = append(found, debugpage.Object{Name: nameOfKey(key), NextRun: due, MayLackRuns: r.dropped > 0})
		}
	}
	return found
}
