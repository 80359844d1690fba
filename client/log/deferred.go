// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package log

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
)

// unsetAfter is the time after which a dropped log line causes a warning that SetLogger was not called.
const unsetAfter = 30 * time.Second

// root is shared by all loggers derived from Log. It has no references to them, so that short-lived loggers can
// be garbage collected.
type root struct {
	created time.Time
	sink    atomic.Pointer[logr.LogSink] // nil until setSink, then it does not change
	warned  atomic.Bool
	onUnset func()
}

func newRoot(onUnset func()) *root {
	return &root{created: time.Now(), onUnset: onUnset}
}

// setSink sets the sink. Only the first call has an effect.
func (r *root) setSink(sink logr.LogSink) {
	if sink == nil {
		sink = NullLogSink{}
	}
	r.sink.CompareAndSwap(nil, &sink)
}

// get returns the sink or nil. If the sink is still missing after unsetAfter, it calls onUnset once.
func (r *root) get() logr.LogSink {
	if s := r.sink.Load(); s != nil {
		return *s
	}
	if !r.warned.Load() && time.Since(r.created) >= unsetAfter && r.warned.CompareAndSwap(false, true) {
		r.onUnset()
	}
	return nil
}

// warnUnset writes to standard error, because there is no logger yet.
func warnUnset() {
	fmt.Fprintf(os.Stderr, "log: SetLogger was not called within %s after the program started, so log lines are dropped. "+
		"Call it early in main, for example log.SetLogger(zap.New()). The first dropped line was logged at %s.\n",
		unsetAfter, firstCaller())
}

// firstCaller returns the place that has called the logger. A whole stack trace would look like a panic.
func firstCaller() string {
	var stack [16]uintptr
	depth := runtime.Callers(1, stack[:])
	frames := runtime.CallersFrames(stack[:depth])
	inLogr := false // the stack has our sink, then logr, and then the caller
	for {
		frame, more := frames.Next()
		wasInLogr := inLogr
		inLogr = strings.HasPrefix(frame.Function, "github.com/go-logr/logr.")
		if wasInLogr && !inLogr || !more {
			return fmt.Sprintf("%s:%d", frame.File, frame.Line)
		}
	}
}

// A step derives a sink by a name, values or a call depth.
type step func(logr.LogSink) logr.LogSink

// resolvedSinks are the real sinks of a deferredSink.
type resolvedSinks struct {
	forDerived logr.LogSink // for deriving other sinks, which logr calls directly
	forCalls   logr.LogSink // for Info and Error of deferredSink, which add a stack frame between logr and the sink
}

// deferredSink records how it was derived until there is a real sink.
type deferredSink struct {
	root     *root
	steps    []step // does not change
	resolved atomic.Pointer[resolvedSinks]
}

var (
	_ logr.LogSink          = &deferredSink{}
	_ logr.CallDepthLogSink = &deferredSink{}
)

// resolve returns the real sinks, or nil if SetLogger was not called yet.
func (d *deferredSink) resolve() *resolvedSinks {
	if r := d.resolved.Load(); r != nil {
		return r
	}
	sink := d.root.get()
	if sink == nil {
		return nil
	}
	for _, s := range d.steps {
		sink = s(sink)
	}
	r := &resolvedSinks{forDerived: sink, forCalls: withCallDepth(sink, 1)}
	d.resolved.Store(r) // concurrent calls store equal values
	return r
}

// derive returns a sink with one more step.
func (d *deferredSink) derive(s step) logr.LogSink {
	if r := d.resolve(); r != nil {
		return s(r.forDerived)
	}
	return &deferredSink{root: d.root, steps: append(slices.Clip(d.steps), s)}
}

// Init does nothing: the real sink is already initialized.
func (d *deferredSink) Init(logr.RuntimeInfo) {}

// Enabled returns false until SetLogger is called.
func (d *deferredSink) Enabled(level int) bool {
	r := d.resolve()
	return r != nil && r.forDerived.Enabled(level)
}

// Info passes the line to the real sink.
func (d *deferredSink) Info(level int, msg string, keysAndValues ...any) {
	if r := d.resolve(); r != nil {
		r.forCalls.Info(level, msg, keysAndValues...)
	}
}

// Error passes the line to the real sink.
func (d *deferredSink) Error(err error, msg string, keysAndValues ...any) {
	if r := d.resolve(); r != nil {
		r.forCalls.Error(err, msg, keysAndValues...)
	}
}

// WithName returns a sink with a name added.
func (d *deferredSink) WithName(name string) logr.LogSink {
	return d.derive(func(s logr.LogSink) logr.LogSink { return s.WithName(name) })
}

// WithValues returns a sink with values added. It copies keysAndValues.
func (d *deferredSink) WithValues(keysAndValues ...any) logr.LogSink {
	kept := slices.Clone(keysAndValues)
	return d.derive(func(s logr.LogSink) logr.LogSink { return s.WithValues(kept...) })
}

// WithCallDepth returns a sink that skips more stack frames to find the caller.
func (d *deferredSink) WithCallDepth(depth int) logr.LogSink {
	return d.derive(func(s logr.LogSink) logr.LogSink { return withCallDepth(s, depth) })
}

// withCallDepth returns a sink that skips more stack frames, if s supports it.
func withCallDepth(s logr.LogSink, depth int) logr.LogSink {
	if c, ok := s.(logr.CallDepthLogSink); ok {
		return c.WithCallDepth(depth)
	}
	return s
}
