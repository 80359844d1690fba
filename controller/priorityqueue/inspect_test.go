// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

// InspectKeys counts all queued keys, and says when each requested key was or will be ready. It
// leaves out keys that are unknown or being processed.
func TestInspectKeys(t *testing.T) {
	tenantFuncs := map[string]func(key string) string{"plain queue": nil, "fair queue": firstLetter}
	for name, tenantOf := range tenantFuncs {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := New("", FairBy(tenantOf)).(*queue[string])
				defer q.ShutDown()

				// The sleeps set the time of the adds apart from that of New and of InspectKeys.
				time.Sleep(time.Minute)
				addedAt := time.Now()
				q.AddWithOpts(AddOpts{Priority: new(1)}, "running")
				q.AddWithOpts(AddOpts{Priority: new(-1)}, "low")
				q.AddWithOpts(AddOpts{}, "a", "b")
				q.AddAfter("later", time.Hour)
				q.Get() // takes "running", which has the highest priority
				time.Sleep(time.Second)

				readyByPriority, delayed, dueTimes := q.InspectKeys([]string{"unknown", "running", "low", "later"})

				expect.Equal(t, "ready keys by priority", readyByPriority, map[int]int{
					-1: 1, // "low"
					0:  2, // "a" and "b"
				})
				expect.Equal(t, "delayed keys", delayed, 1)
				expect.Equal(t, "due times", dueTimes, map[string]time.Time{
					"low":   addedAt,
					"later": addedAt.Add(time.Hour),
				})
			})
		})
	}
}
