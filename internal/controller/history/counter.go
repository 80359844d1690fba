// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"time"

	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// recentMinutes is how many minutes count as recent, including the current one.
const recentMinutes = 5

// A runCounter counts the runs of one object. The runLog cannot tell how many were recent, because
// it merges and drops runs.
type runCounter struct {
	first time.Time // when the first run began
	total int

	// minutes is a ring with the latest minutes that had runs. They are minutes of the wall clock, so
	// that the recent runs of all objects are counted over the same time.
	minutes [recentMinutes]struct{ number, runs int32 }
}

// minuteOf returns the number of minutes since 1970.
func minuteOf(t time.Time) int32 { return int32(t.Unix() / 60) }

// add counts a run that has ended now.
func (c *runCounter) add(now time.Time) {
	current := minuteOf(now)
	minute := &c.minutes[current%recentMinutes]
	if minute.number != current {
		minute.number, minute.runs = current, 0
	}

	minute.runs++
	c.total++
}

// counts returns the number of all runs, and that of the recent ones.
func (c *runCounter) counts(now time.Time) (total, recent debugpage.RunCount) {
	recent.Since = now.Truncate(time.Minute).Add(-(recentMinutes - 1) * time.Minute)
	for _, minute := range c.minutes {
		if minute.number >= minuteOf(recent.Since) {
			recent.Runs += int(minute.runs)
		}
	}

	if c.first.After(recent.Since) {
		recent.Since = c.first
	}
	return debugpage.RunCount{Runs: c.total, Since: c.first}, recent
}
