// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"time"

	"github.com/wherry-dev/wherry/test/operatortest/internal/metrics"
)

const (
	// lineDelay is how long to wait for the log line of a panic that the metrics have counted. After
	// that, the panic is reported without its stack trace.
	lineDelay    = 3 * time.Second
	pollInterval = 10 * time.Millisecond
)

// NoteCounts takes the panic counters from the process's metrics, and records any panics that its
// log has not shown. A panic is missing from the log if the operator has no logger, logs to a file,
// or uses a format that this package cannot parse. Because the log can lag behind the metrics,
// NoteCounts may first wait up to lineDelay for it.
func (p *Process) NoteCounts(counts metrics.Panics) {
	for waited := time.Duration(0); waited < lineDelay && p.expectsLine(counts); waited += pollInterval {
		time.Sleep(pollInterval)
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	known := p.logged.Max(p.counted)
	if counts.Reconcilers > known.Reconcilers {
		p.log.addReconcilerPanic(unloggedPanic("a reconciler"))
	}
	if counts.Webhooks > known.Webhooks {
		p.log.addWebhookPanic(unloggedPanic("a webhook"))
	}
	if counts.Elsewhere && !known.Elsewhere {
		p.log.addWarning(unloggedPanic("a predicate, an event handler or a converter"))
	}
	p.counted = p.counted.Max(counts)
}

// expectsLine reports whether a log line is probably still on its way: the log has shown all
// earlier panics, but not yet all of those in counts.
func (p *Process) expectsLine(counts metrics.Panics) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.logged.Covers(p.counted) && !p.logged.Covers(counts)
}

func unloggedPanic(culprit string) *Panic {
	return &Panic{Message: culprit + " has panicked, according to the operator's metrics. " +
		"To see the stack trace here, call ctrl.SetLogger(zap.New()) in main"}
}
