// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// repeatDuring repeats a short run until a long one has ended, or the short one fails. It always
// waits for both, and returns the error of either.
func TestShortRunsCoverTheLongOne(t *testing.T) {
	const shortDuration = 3 * time.Second
	errFailed := errors.New("the run failed")
	tests := map[string]struct {
		longDuration      time.Duration
		longErr, shortErr error
		wantShortRuns     int
		wantDuration      time.Duration
		wantErr           error
	}{
		"both succeed": {
			longDuration:  10 * time.Second,
			wantShortRuns: 4,
			wantDuration:  12 * time.Second,
		},
		"the long run ends first": {
			longDuration:  time.Second,
			wantShortRuns: 1,
			wantDuration:  3 * time.Second,
		},
		"the long run fails": {
			longDuration:  4 * time.Second,
			longErr:       errFailed,
			wantShortRuns: 2,
			wantDuration:  6 * time.Second,
			wantErr:       errFailed,
		},
		"the short run fails": {
			longDuration:  10 * time.Second,
			shortErr:      errFailed,
			wantShortRuns: 1,
			wantDuration:  10 * time.Second,
			wantErr:       errFailed,
		},
	}
	for name, test := range tests {
		// The sleeps stand for work. They pass on the fake clock of synctest, so the times are exact.
		synctest.Test(t, func(t *testing.T) {
			long := func() error {
				time.Sleep(test.longDuration)
				return test.longErr
			}
			shortRuns := 0
			short := func() error {
				time.Sleep(shortDuration)
				shortRuns++
				return test.shortErr
			}
			start := time.Now()

			err := repeatDuring(long, short)

			if shortRuns != test.wantShortRuns {
				t.Errorf("%s: got %d short runs, want %d", name, shortRuns, test.wantShortRuns)
			}
			if took := time.Since(start); took != test.wantDuration {
				t.Errorf("%s: took %s, want %s", name, took, test.wantDuration)
			}
			if !errors.Is(err, test.wantErr) {
				t.Errorf("%s: got error %v, want %v", name, err, test.wantErr)
			}
		})
	}
}
