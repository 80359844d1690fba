// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recorder

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client/servertest"
)

// A note is truncated to 1 KiB, and its event stays in memory for minutes to detect repeats. The
// truncated note must be a copy, because a substring would keep the whole note alive.
func TestEventKeepsOnlyThePartOfItsNoteThatIsSent(t *testing.T) {
	const (
		eventCount   = 200
		noteSize     = 256 << 10 // 50 MiB for all events
		maxGrowthMiB = 20
	)
	withRecorders(t, servertest.New(), func(t *testing.T, r *Recorders) {
		recorder := r.GetEventRecorder("test")
		note := strings.Repeat("x", noteSize)
		before := liveHeapMiB()

		for i := range eventCount {
			// Each event is about another Pod, and formatting gives it a note of its own.
			obj := pod(fmt.Sprint("web-", i))
			recorder.Eventf(obj, nil, corev1.EventTypeWarning, "Failed", "Run", "%s", note)
		}
		synctest.Wait()

		if growth := liveHeapMiB() - before; growth > maxGrowthMiB {
			t.Errorf("the heap grew by %d MiB, want at most %d", growth, maxGrowthMiB)
		}
	})
}

// liveHeapMiB returns the size of the heap after a garbage collection.
func liveHeapMiB() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc >> 20)
}
