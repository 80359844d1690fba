// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"sync"
	"time"
)

// quietPeriod is how long the operator must go without a reconcile to count as idle.
const quietPeriod = 300 * time.Millisecond

// progress tracks which version of the bundle has been copied, so that the program knows when to
// report. Reconciles never overlap, because they all have the same key.
type progress struct {
	mu     sync.Mutex
	copied string    // the version that the last reconcile has copied; empty while one runs, or after an error
	since  time.Time // when copied was set
}

// begin records the start of a reconcile.
func (p *progress) begin() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.copied = ""
}

// finish records that all copies match this resourceVersion of the bundle.
func (p *progress) finish(version string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.copied, p.since = version, time.Now()
}

// await blocks until all copies match this resourceVersion of the bundle and the operator is idle.
func (p *progress) await(version string) {
	for !p.restsAt(version) {
		time.Sleep(quietPeriod)
	}
}

func (p *progress) restsAt(version string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.copied == version && time.Since(p.since) >= quietPeriod
}
