// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"errors"
	"testing"
	"time"
)

const (
	// Timeout is how long to wait for an expected state.
	Timeout = time.Minute
	// pollInterval is the time between two checks.
	pollInterval = 20 * time.Millisecond
)

// Must fails the test immediately if any of errs is non-nil.
func Must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// Eventually waits until check returns nil. After Timeout, it calls t.Fatalf with the last error.
func Eventually(t testing.TB, what string, check func() error) {
	t.Helper()
	EventuallyWithin(t, Timeout, what, check)
}

// EventuallyWithin is like Eventually, but with a custom timeout.
func EventuallyWithin(t testing.TB, limit time.Duration, what string, check func() error) {
	t.Helper()
	var err error
	if !poll(limit, func() bool { err = check(); return err == nil }) {
		t.Fatalf("timed out after %s: %s: %v", limit, what, err)
	}
}

// Within waits until ok returns true, and calls t.Fatalf if that takes longer than limit.
func Within(t testing.TB, limit time.Duration, what string, ok func() bool) {
	t.Helper()
	if !poll(limit, ok) {
		t.Fatalf("timed out after %s: %s", limit, what)
	}
}

// poll reports whether ok returned true before the limit.
func poll(limit time.Duration, ok func() bool) bool {
	for deadline := time.Now().Add(limit); !ok(); time.Sleep(pollInterval) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}
