// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// TimeoutError is returned by a wait that times out.
type TimeoutError struct {
	limit   time.Duration
	lastErr error // from the wait's check
}

func (e *TimeoutError) Error() string { return fmt.Sprintf("after %v: %v", e.limit, e.lastErr) }

func (e *TimeoutError) Unwrap() error { return e.lastErr }

// Wait polls check until it returns nil. It returns an error if the rehearsal fails, ctx is done,
// or the wait times out. A timeout yields a *TimeoutError with the last error from check, joined
// with the first reconciler panic, if any.
func (r *Rehearsal) Wait(ctx context.Context, check func(context.Context) error) error {
	never := func() bool { return false }

	// The context for check outlasts the wait, so that a timeout reports a real result of check
	// rather than "context deadline exceeded".
	graceCtx, cancel := deadline.WithGrace(ctx, deadline.Never)
	defer cancel()
	checkCtx, stop := withPausableTimeout(graceCtx, timeout+10*time.Second, never)
	defer stop()

	return r.poll(ctx, timeout, never, func() error { return check(checkCtx) })
}

// WaitInTest is like Wait, but with a limit chosen by the test, where zero means Wait's limit. Time
// that the supervisor spends rebuilding and restarting the operator does not count.
func (r *Rehearsal) WaitInTest(ctx context.Context, limit time.Duration, check func() error) error {
	return r.poll(ctx, cmp.Or(limit, timeout), r.isRestarting, check)
}

func (r *Rehearsal) poll(ctx context.Context, limit time.Duration, paused func() bool, check func() error) error {
	limit = deadline.Limit(limit)

	// go test's -timeout keeps running during pauses, so it needs an ordinary deadline.
	testCtx, cancel := context.WithTimeout(context.Background(), deadline.Limit(deadline.Never))
	defer cancel()
	timeLeft, stop := withPausableTimeout(testCtx, limit, paused)
	defer stop()

	for {
		err := check()
		if err == nil {
			return context.Cause(r.healthy) // nil unless the rehearsal has failed
		}

		select {
		case <-time.After(pollInterval):
		case <-r.Failed():
			return context.Cause(r.healthy)
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-timeLeft.Done():
			_ = r.countPanics(ctx) // the timeout is the error to report
			return errors.Join(&TimeoutError{limit, err}, r.log.FirstPanic())
		}
	}
}

// withPausableTimeout returns a context that is canceled after limit. The clock stops while paused
// returns true or a debugger has stopped this process. The caller must call stop.
func withPausableTimeout(parent context.Context, limit time.Duration, paused func() bool) (ctx context.Context, stop func()) {
	// A longer tick means that the process was suspended.
	const longestTick = time.Second

	ctx, cancel := context.WithCancelCause(parent)
	var counting sync.WaitGroup
	counting.Go(func() {
		for left := limit; left > 0; {
			began := time.Now()
			select {
			case <-ctx.Done():
				return
			case <-time.After(min(left, pollInterval)):
			}

			if !paused() {
				left -= min(time.Since(began), longestTick)
			}
		}
		cancel(context.DeadlineExceeded)
	})

	return ctx, func() {
		cancel(nil)
		counting.Wait()
	}
}
