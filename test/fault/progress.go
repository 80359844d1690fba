// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"fmt"
	"time"
)

// progressEvery is the minimum interval between two progress messages.
const progressEvery = 10 * time.Second

// progress prints how many plans an exploration has tried, and estimates the remaining time.
type progress struct {
	say                  func(line string)
	total                int // the number of plans to try
	startedAt, printedAt time.Time
}

func newProgress(say func(string), total int) *progress {
	say(fmt.Sprintf("trying %d plans", total))
	return &progress{say, total, time.Now(), time.Now()}
}

// tried is called after each plan. It prints a message unless one was printed recently.
func (p *progress) tried(r *report) {
	if time.Since(p.printedAt) < progressEvery {
		return
	}
	p.printedAt = time.Now()

	remaining := time.Since(p.startedAt) / time.Duration(r.plans) * time.Duration(p.total-r.plans)
	p.say(fmt.Sprintf("%d of %d plans, %d problems, about %s left", r.plans, p.total, len(r.findings), remaining.Round(time.Second)))
}
