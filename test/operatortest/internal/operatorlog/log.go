// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"context"
	"io"
	"sync"
	"sync/atomic"

	"github.com/wherry-dev/wherry/test/operatortest/internal/metrics"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
	"github.com/wherry-dev/wherry/test/operatortest/internal/process"
)

// Options configure [New].
type Options struct {
	Dir    string // the project's root directory
	Layout missing.Layout
	Out    io.Writer // receives the log, without premature or repeated failures of a health check

	// Fail is called for each problem that must end the run, such as an outdated CRD.
	Fail func(error)
	// FailOnPanic makes a reconciler's panic end the run too.
	FailOnPanic bool
}

// A Log collects the panics and the latest reconcile error from the operator's output, across
// restarts. Call NewProcess for each start of the operator. A Log is safe for concurrent use.
type Log struct {
	options     Options
	latestError atomic.Pointer[ReconcileError]

	mu          sync.Mutex
	firstPanic  error  // of a reconciler
	latestPanic *Panic // of a reconciler or an admission webhook

	// warningByPlace holds only the first panic at each place outside a reconciler, because a webhook
	// may panic at the same line on many requests, and one warning is enough.
	warningByPlace map[string]string
}

// New returns an empty Log.
func New(options Options) *Log {
	return &Log{options: options, warningByPlace: map[string]string{}}
}

// A Process parses the output of one operator process. Only one goroutine may write to it, but its
// other methods may be called concurrently.
type Process struct {
	log           *Log
	writer        io.Writer
	probes        *probeFilter
	checkedFields map[string]bool // the names that checkField has already looked up

	incomplete     context.Context
	markIncomplete context.CancelFunc

	mu       sync.Mutex
	types    []missing.Type // those that TakeTypes has not returned yet
	failures map[reconciledObject]Failures
	loops    []Loop

	decodeErrors map[reconciledObject]string

	debugPage string // a URL

	// logged holds the panics seen in the log, and counted holds those passed to NoteCounts.
	logged, counted metrics.Panics
}

// NewProcess returns the writer for the output of a new process.
func (l *Log) NewProcess() *Process {
	p := &Process{log: l, checkedFields: map[string]bool{}, failures: map[reconciledObject]Failures{}}
	p.decodeErrors = map[reconciledObject]string{}
	joiner := &blockJoiner{onEntry: p.read}
	p.probes = &probeFilter{out: l.options.Out}
	p.probes.isStarting.Store(true)
	p.writer = io.MultiWriter(p.probes, process.Lines(joiner.addLine))
	p.incomplete, p.markIncomplete = context.WithCancel(context.Background())
	return p
}

// Write parses a chunk of output and forwards it to Options.Out.
func (p *Process) Write(output []byte) (int, error) { return p.writer.Write(output) }

func (p *Process) read(line []byte) {
	e := &entry{text: withoutColors(string(line))}
	p.noteDebugPage(e)
	p.noteFailure(e)
	p.noteDecodeError(e)
	p.noteLoop(e)
	p.noteMistake(e)
	p.notePanic(e)
}
