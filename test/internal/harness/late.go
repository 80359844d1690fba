// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// LateTest is for testing how a test helper behaves when go test is about to time out. Pass it to
// the helper in place of the real test. It can pretend that the deadline is near, and it records
// failures for WantFailure instead of failing.
//
// Package deadline applies one deadline to the whole process, so the real test must not be
// parallel.
type LateTest struct {
	*testing.T
	// While Late is set, the deadline stays a few seconds away, however slow the machine is.
	Late atomic.Bool

	failures strings.Builder
}

// Deadline returns the real test's deadline unless Late is set.
func (l *LateTest) Deadline() (time.Time, bool) {
	if l.Late.Load() {
		return time.Now().Add(4900 * time.Millisecond), true
	}
	return l.T.Deadline()
}

// WantFailure calls f, and fails the real test unless f's failures contain all of texts. It resets
// Late.
func (l *LateTest) WantFailure(f func(), texts ...string) {
	l.Helper()
	l.failures.Reset()
	var running sync.WaitGroup
	running.Go(f) // Fatal ends its goroutine
	running.Wait()
	l.Late.Store(false)

	for _, text := range texts {
		if !strings.Contains(l.failures.String(), text) {
			l.T.Errorf("got the failures %q, want %q in them", &l.failures, text)
		}
	}
}

// Failures returns the failures of the latest call of WantFailure.
func (l *LateTest) Failures() string { return l.failures.String() }

// Errorf records a failure.
func (l *LateTest) Errorf(format string, args ...any) {
	fmt.Fprintln(&l.failures, fmt.Sprintf(format, args...))
}

// Fatalf records a failure and exits the function that was passed to WantFailure.
func (l *LateTest) Fatalf(format string, args ...any) {
	l.Errorf(format, args...)
	runtime.Goexit()
}

// Fatal is like Fatalf.
func (l *LateTest) Fatal(args ...any) { l.Fatalf("%s", fmt.Sprint(args...)) }
