// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package deadline shortens the timeouts of the test tools, so that they expire before go test's
// -timeout kills the process. A wait that times out can report what it was waiting for, whereas go
// test prints only the stacks of all goroutines.
//
// The last few seconds before the deadline are reserved for reporting the failure and cleaning up.
// Waits end before this reserve begins (see [Limit]), while cleanup may use part of it (see
// [Grace]).
//
// All tests in a process share one deadline. Outside a test, timeouts are left unchanged.
package deadline

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"math"
	"runtime"
	"sync"
	"testing"
	"time"
)

const (
	// Never is the limit for a wait that has no timeout of its own.
	Never time.Duration = math.MaxInt64
	// maxReserve caps the time reserved for reporting a failure and stopping processes.
	maxReserve = 5 * time.Second
)

// ErrNear explains that a wait was cut short by the approaching deadline.
var ErrNear = errors.New("go test is about to time out; if the tests need more time, raise -timeout, " +
	"or TEST_TIMEOUT in a project's Makefile")

type timedTest interface{ Deadline() (time.Time, bool) }

// process holds what is known about the deadline of this test process.
var process = struct {
	sync.Mutex
	test          timedTest // nil before Learn
	earliestStart time.Time // the last time at which the tests were known not to have started
	running       bool      // m.Run has been seen on a stack
}{earliestStart: time.Now()}

// To estimate the deadline, we need to know when m.Run starts, because -timeout counts from then
// and TestMain may do a long setup first. Package testing does not expose that moment, so poll for
// it.
func init() {
	if testing.Testing() {
		time.AfterFunc(pollInterval, pollForRun)
	}
}

const pollInterval = 200 * time.Millisecond

// pollForRun reschedules itself until m.Run has started.
func pollForRun() {
	process.Lock()
	defer process.Unlock()
	if !isRunning() {
		time.AfterFunc(pollInterval, pollForRun)
	}
}

// isRunning reports whether m.Run has started, by searching the goroutine stacks for it. If not, it
// advances process.earliestStart. The caller must hold process's lock.
func isRunning() bool {
	if !process.running {
		// A truncated dump is enough, because the main goroutine comes first or second.
		stacks := make([]byte, 64<<10)
		process.running = bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("testing.(*M).Run("))
	}
	if !process.running {
		process.earliestStart = time.Now()
	}
	return process.running
}

// Learn records the exact deadline from t. Call it wherever a test is at hand. Until then, the
// deadline has to be estimated from -timeout, which is necessary because envtest's API takes no
// testing.T.
func Learn(t testing.TB) {
	process.Lock()
	defer process.Unlock()
	process.test, _ = t.(timedTest)
}

// Limit returns the timeout to use for a wait that would normally time out after usual. It shortens
// the timeout, possibly to zero, if the wait would otherwise run into the reserve.
func Limit(usual time.Duration) time.Duration { return min(usual, current().forWait()) }

// Grace is like Limit, but may use part of the reserve. It is for operations that must still work
// after a wait has timed out, such as sending a request or stopping a process.
func Grace(usual time.Duration) time.Duration { return min(usual, current().forGrace()) }

// WithGrace returns a context that ends after Grace(usual).
func WithGrace(ctx context.Context, usual time.Duration) (context.Context, context.CancelFunc) {
	limit := Grace(usual)
	if limit == Never {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, limit)
}

// Near reports whether the time available for waits has run out.
func Near() bool {
	b := current()
	return b.left > 0 && b.left <= b.reserve
}

// Explain puts ErrNear before a non-nil err if the time available for waits has run out, because err
// is then likely to be a mere consequence.
func Explain(err error) error {
	if err == nil || !Near() || errors.Is(err, ErrNear) {
		return err
	}
	return errors.Join(ErrNear, err)
}

// A budget describes how much time the tests have left.
type budget struct {
	left     time.Duration // until the deadline; not positive if there is none or it has passed
	reserve  time.Duration // the final part of left, which waits may not use
	minLimit time.Duration // no timeout is shortened to less than this
}

// current returns the budget as of now.
func current() budget {
	process.Lock()
	defer process.Unlock()

	timeout, reserve := timeoutFlag(), maxReserve
	if timeout > 0 {
		reserve = min(reserve, timeout/6)
	}

	if process.test != nil {
		end, _ := process.test.Deadline()
		return budget{left: time.Until(end), reserve: reserve}
	}
	if timeout <= 0 || !isRunning() { // the set-up in TestMain does not count
		process.earliestStart = time.Now()
		return budget{}
	}

	// Fall back on the estimate. It is slightly early, or far too early if m.Run is called a second
	// time, so set a minLimit to keep it from cutting short timeouts. With the default -timeout, that
	// protects timeouts of up to 30 s.
	return budget{left: time.Until(process.earliestStart.Add(timeout)), reserve: reserve, minLimit: timeout / 20}
}

// timeoutFlag returns the value of -timeout. It returns zero outside a test, before the flags are
// parsed, and for benchmarks and fuzzing, to which -timeout does not apply.
func timeoutFlag() time.Duration {
	value := func(name string) string {
		if f := flag.Lookup(name); f != nil {
			return f.Value.String()
		}
		return ""
	}

	timeout, err := time.ParseDuration(value("test.timeout"))
	if err != nil || value("test.bench") != "" || value("test.fuzz") != "" {
		return 0
	}
	return timeout
}

// forWait returns the longest timeout that Limit allows.
func (b budget) forWait() time.Duration {
	if b.left <= 0 {
		return Never
	}

	// Round the timeout because error messages print it, and round up so that Near is true once it has
	// expired.
	const unit = 100 * time.Millisecond
	return max((b.left - b.reserve + unit - 1).Truncate(unit), b.minLimit)
}

// forGrace returns the longest timeout that Grace allows.
func (b budget) forGrace() time.Duration {
	if b.left <= 0 {
		return Never
	}

	// Several operations may hang one after another, so each must leave time for the next: 3/5 of
	// the reserve, or half of the remaining time if that is less.
	return max(b.left-b.reserve*3/5, b.left/2, b.minLimit).Round(time.Millisecond)
}
