// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestShortRunsCoverTheLongOne(t *testing.T) {
	for name, c := range map[string]struct {
		long, wantTime    time.Duration
		longErr, shortErr error
		wantRuns          int
	}{
		"both succeed":    {long: 10 * time.Second, wantTime: 12 * time.Second, wantRuns: 4},
		"long is shorter": {long: time.Second, wantTime: 3 * time.Second, wantRuns: 1},
		"long fails":      {long: 4 * time.Second, longErr: io.EOF, wantTime: 6 * time.Second, wantRuns: 2},
		"short fails":     {long: 10 * time.Second, shortErr: io.EOF, wantTime: 10 * time.Second, wantRuns: 1},
	} {
		// The sleeps stand for work. They pass on the fake clock of synctest, so the times are exact.
		synctest.Test(t, func(t *testing.T) {
			began, runs := time.Now(), 0
			err := repeatDuring(
				func() error { time.Sleep(c.long); return c.longErr },
				func() error { time.Sleep(3 * time.Second); runs++; return c.shortErr })
			if took := time.Since(began); runs != c.wantRuns || took != c.wantTime {
				t.Errorf("%s: %d runs in %s, want %d in %s", name, runs, took, c.wantRuns, c.wantTime)
			}
			if fails := c.longErr != nil || c.shortErr != nil; errors.Is(err, io.EOF) != fails {
				t.Errorf("%s: the error is %v", name, err)
			}
		})
	}
}
