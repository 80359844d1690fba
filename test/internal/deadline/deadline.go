// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package deadline ends the waits of the test tools before go test's -timeout ends the process.
// A wait can say what it was waiting for, whereas go test prints only the stacks of all goroutines.
//
// All tests of a process share one deadline. Outside a test, no limit is changed.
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
	// Never is the limit of a wait that has none of its own.
	Never time.Duration = math.MaxInt64
	// maxReserve is the time for reporting a failure and stopping the processes.
	maxReserve = 5 * time.Second
)

// ErrNear is the reason why a wait has ended early.
var ErrNear = errors.New("the time limit of go test is almost used up; if the tests need longer, raise -timeout")

type timedTest interface{ Deadline() (time.Time, bool) }

// process is what is known about the deadline.
var process = struct {
	sync.Mutex
	test    timedTest // nil before Learn
	began   time.Time // the tests did not begin earlier
	running bool      // m.Run has been seen
}{began: time.Now()}

// Package testing does not tell when m.Run begins, from which -timeout counts. So a timer looks for
// it, until TestMain has finished its set-up.
func init() {
	if testing.Testing() {
		time.AfterFunc(lookInterval, lookForRun)
	}
}

const lookInterval = 200 * time.Millisecond

func lookForRun() {
	process.Lock()
	defer process.Unlock()
	if !isRunning() {
		time.AfterFunc(lookInterval, lookForRun)
	}
}

// isRunning reports whether m.Run has begun. The caller holds the lock of process.
func isRunning() bool {
	if !process.running {
		stacks := make([]byte, 64<<10) // the main goroutine comes first or second
		process.running = bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("testing.(*M).Run("))
	}
	if !process.running {
		process.began = time.Now()
	}
	return process.running
}

// Learn takes the deadline from t. Until then it is estimated, because envtest is given no test.
func Learn(t testing.TB) {
	process.Lock()
	defer process.Unlock()
	process.test, _ = t.(timedTest)
}

// Limit returns the limit of a wait for a condition: the usual one, or less, down to zero.
func Limit(usual time.Duration) time.Duration { return min(usual, current().forWait()) }

// Grace is Limit for what must still work after a wait has ended: a request, or a process's stop.
func Grace(usual time.Duration) time.Duration { return min(usual, current().forGrace()) }

// WithGrace returns a context that ends after Grace(usual).
func WithGrace(ctx context.Context, usual time.Duration) (context.Context, context.CancelFunc) {
	limit := Grace(usual)
	if limit == Never {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, limit)
}

// Near reports whether the time for waits is used up.
func Near() bool {
	b := current()
	return b.left > 0 && b.left <= b.reserve
}

// Explain adds ErrNear to an error if the time for waits is used up.
func Explain(err error) error {
	if err == nil || !Near() || errors.Is(err, ErrNear) {
		return err
	}
	return errors.Join(err, ErrNear)
}

// A budget is the time of the tests at one moment.
type budget struct {
	left    time.Duration // not positive without a deadline, or if the process has outlived it
	reserve time.Duration // the last part of it, which no wait gets
	least   time.Duration // what each wait gets anyway
}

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
		process.began = time.Now()
		return budget{}
	}

	// The estimate is a little early, and far too early for a second m.Run. So it leaves short waits
	// alone: with the default -timeout, those of up to 30 s.
	return budget{left: time.Until(process.began.Add(timeout)), reserve: reserve, least: timeout / 20}
}

// timeoutFlag returns zero outside a test, before the flags are parsed, and for benchmarks and
// fuzzing, to which -timeout does not apply.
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

func (b budget) forWait() time.Duration {
	if b.left <= 0 {
		return Never
	}
	// Errors print the limit. It is rounded up, so that Near is true when it is over.
	const unit = 100 * time.Millisecond
	return max((b.left - b.reserve + unit - 1).Truncate(unit), b.least)
}

func (b budget) forGrace() time.Duration {
	if b.left <= 0 {
		return Never
	}
	// Several things may hang in turn, so each leaves some time to the next.
	return max(b.left-b.reserve*3/5, b.left/2, b.least).Round(time.Millisecond)
}
