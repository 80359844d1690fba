// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

// After a burst of keys, the queue frees their memory even if one delayed key keeps it from
// becoming empty. That key must survive the shrinking.
func TestDrainedQueueShrinksAroundDelayedKey(t *testing.T) {
	const (
		burstSize   = 100_000
		maxRetained = 5 * burstSize // bytes: less than a pointer per key
		delayedKey  = -1
	)
	synctest.Test(t, func(t *testing.T) {
		q := New[int]("")
		defer q.ShutDown()
		heapBefore := liveHeapBytes()
		q.AddAfter(delayedKey, time.Hour)

		for key := range burstSize {
			q.AddAfter(key, time.Second)
		}
		for range burstSize {
			key, _ := q.Get()
			q.Done(key)
		}

		if retained := liveHeapBytes() - heapBefore; retained > maxRetained {
			t.Errorf("the queue retains %d bytes, want at most %d", retained, maxRetained)
		}
		lastKey, _ := q.Get()
		expect.Equal(t, "last key", lastKey, delayedKey)
	})
}

// liveHeapBytes returns the size of the heap after a garbage collection.
func liveHeapBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
