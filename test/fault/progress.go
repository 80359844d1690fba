// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"fmt"
	"time"
)

// progressEvery is the time between two lines about the progress.
const progressEvery = 10 * time.Second

// progress tells how far an exploration is.
type progress struct {
	say         func(line string)
	total       int
	began, last time.Time
}

func newProgress(say func(string), total int) *progress {
	say(fmt.Sprintf("trying %d plans", total))
	return &progress{say, total, time.Now(), time.Now()}
}

// tried is called after each plan.
func (p *progress) tried(r *report) {
	if time.Since(p.last) < progressEvery {
		return
	}
	p.last = time.Now()
	left := time.Since(p.began) / time.Duration(r.plans) * time.Duration(p.total-r.plans)
	p.say(fmt.Sprintf("%d of %d plans, %d problems, about %s left", r.plans, p.total, len(r.findings), left.Round(time.Second)))
}
