// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deadline

import (
	"flag"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

// testWithDeadline is a test that reports the given deadline.
type testWithDeadline struct {
	testing.TB
	deadline time.Time
}

func (t testWithDeadline) Deadline() (time.Time, bool) { return t.deadline, true }

// setTimeout sets go test's -timeout flag.
func setTimeout(t *testing.T, timeout time.Duration) {
	if err := flag.Set("test.timeout", timeout.String()); err != nil {
		t.Fatal(err)
	}
}

// Limit shortens a wait so that a reserve of up to 5 seconds is left before go test's -timeout.
// Grace, which is for cleanup, may use part of the reserve. Near reports that time is up.
func TestLimits(t *testing.T) {
	defer setTimeout(t, timeoutFlag())
	const requested = 2 * time.Minute
	tests := map[string]struct {
		timeout, elapsed     time.Duration
		exact                bool // The deadline comes from a test, and is not estimated from the flag.
		wantLimit, wantGrace time.Duration
		wantNear             bool
	}{
		"no timeout":  {wantLimit: requested, wantGrace: requested},
		"enough time": {timeout: 10 * time.Minute, wantLimit: requested, wantGrace: requested},
		"50 seconds left by the estimate": {
			timeout: time.Minute, elapsed: 10 * time.Second,
			wantLimit: 45 * time.Second, wantGrace: 47 * time.Second,
		},
		"exactly 50 seconds left": {
			timeout: time.Minute, elapsed: 10 * time.Second, exact: true,
			wantLimit: 45 * time.Second, wantGrace: 47 * time.Second,
		},
		"a short timeout has a smaller reserve": {
			timeout:   6 * time.Second,
			wantLimit: 5 * time.Second, wantGrace: 5400 * time.Millisecond,
		},
		"within the reserve, cleanup gets half of the rest": {
			timeout: time.Minute, elapsed: 58 * time.Second, exact: true,
			wantLimit: 0, wantGrace: time.Second, wantNear: true,
		},
		"an estimate may be wrong, so it still allows short waits": {
			timeout: 600 * time.Second, elapsed: 598 * time.Second,
			wantLimit: 30 * time.Second, wantGrace: 30 * time.Second, wantNear: true,
		},
		"a past deadline means that the tests have ended": {
			timeout: time.Minute, elapsed: 61 * time.Second, exact: true,
			wantLimit: requested, wantGrace: requested,
		},
	}
	for name, tc := range tests {
		synctest.Test(t, func(t *testing.T) {
			// Simulate a TestMain that waits before the flags are parsed. That time does not count.
			Learn(nil)
			setTimeout(t, 0)
			time.Sleep(time.Hour)
			Limit(requested)

			setTimeout(t, tc.timeout)
			if tc.exact {
				Learn(testWithDeadline{TB: t, deadline: time.Now().Add(tc.timeout)})
			}
			time.Sleep(tc.elapsed)

			expect.Equal(t, name+": Limit", Limit(requested), tc.wantLimit)
			expect.Equal(t, name+": Grace", Grace(requested), tc.wantGrace)
			expect.Equal(t, name+": Near", Near(), tc.wantNear)
		})
	}
}
