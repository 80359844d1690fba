// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"
)

func TestInspectKeys(t *testing.T) {
	for _, tenant := range []func(string) string{nil, firstLetter} {
		synctest.Test(t, func(t *testing.T) {
			q := New("", FairBy(tenant)).(*queue[string])
			defer q.ShutDown()
			time.Sleep(time.Minute)
			want := map[string]time.Time{"low": time.Now(), "later": time.Now().Add(time.Hour)}
			q.AddWithOpts(AddOpts{Priority: new(1)}, "running")
			q.AddWithOpts(AddOpts{Priority: new(-1)}, "low")
			q.AddWithOpts(AddOpts{}, "a", "b")
			q.AddAfter("later", time.Hour)
			q.Get()
			time.Sleep(time.Second)
			byPriority, delayed, due := q.InspectKeys([]string{"unknown", "running", "low", "later"})
			if !maps.Equal(byPriority, map[int]int{-1: 1, 0: 2}) || delayed != 1 || !maps.EqualFunc(due, want, time.Time.Equal) {
				t.Errorf("%v are ready and %d delayed; the times are %v, want %v", byPriority, delayed, due, want)
			}
		})
	}
}
