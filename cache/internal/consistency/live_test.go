// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// The limits in these tests are those of the table in cache/DESIGN.md.

func TestSmallListsShareABudget(t *testing.T) {
	for objects, want := range map[int]time.Duration{995: 0, 1000: 50 * time.Millisecond, 50_000: 50 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			limits, began := newLiveLimits(), time.Now()
			limits.pay(objects)
			err := limits.waitForBudget(t.Context())
			if err != nil || time.Since(began) != want {
				t.Errorf("after %d objects: got %v after %s, want %s", objects, err, time.Since(began), want)
			}
		})
	}
}

func TestReadThatGivesUpReturnsItsBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits, began := newLiveLimits(), time.Now()
		limits.pay(1000)
		limits.pay(195)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		first := limits.waitForBudget(ctx)
		second := limits.waitForBudget(t.Context())
		if !errors.Is(first, context.DeadlineExceeded) || second != nil || time.Since(began) != 2*time.Second {
			t.Errorf("got %v, then %v after %s; want a timeout, then success after 2s", first, second, time.Since(began))
		}
	})
}

func TestDownloadsTakeTurnsAndPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits := newLiveLimits()
		wantBlocked := func() {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			_, err := limits.waitToDownload(ctx)
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("got %v, want a timeout", err)
			}
		}
		var pauses []time.Duration
		ended := time.Now()
		for _, objects := range []int{50_000, 10, 350, 0} {
			release, err := limits.waitToDownload(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			pauses = append(pauses, time.Since(ended))
			limits.pay(objects)
			wantBlocked()
			release()
			ended = time.Now()
			wantBlocked()
		}
		if want := "[0s 1m0s 1s 3.5s]"; fmt.Sprint(pauses) != want {
			t.Errorf("got the pauses %v, want %s", pauses, want)
		}
	})
}
