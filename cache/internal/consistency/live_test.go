// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

// liveLimits throttles the lists that bypass the cache (see cache/DESIGN.md). Small lists share a
// budget of 1000 objects, which refills by one object every 10 ms. Each request costs 5 objects
// extra. Large lists, called downloads, run one at a time.

func TestSmallListsShareABudget(t *testing.T) {
	tests := map[string]struct {
		objectsListed int
		wantWait      time.Duration
	}{
		"enough is left for a request": {objectsListed: 995, wantWait: 0},
		"the budget is used up":        {objectsListed: 1000, wantWait: 50 * time.Millisecond},
		"one list costs at most 1000":  {objectsListed: 50_000, wantWait: 50 * time.Millisecond},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				limits := newLiveLimits()
				limits.pay(tc.objectsListed)
				start := time.Now()

				err := limits.waitForBudget(t.Context())

				expect.ErrorIs(t, "waitForBudget", err, nil)
				expect.Equal(t, "time waited", time.Since(start), tc.wantWait)
			})
		})
	}
}

// A read that times out while it waits must not delay the next read.
func TestReadThatGivesUpReturnsItsBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// With one more request, the budget is overdrawn by 200 objects, or 2 seconds.
		limits := newLiveLimits()
		limits.pay(1000)
		limits.pay(195)
		start := time.Now()
		shortCtx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		firstErr := limits.waitForBudget(shortCtx)
		secondErr := limits.waitForBudget(t.Context())

		expect.ErrorIs(t, "read with a timeout", firstErr, context.DeadlineExceeded)
		expect.ErrorIs(t, "next read", secondErr, nil)
		expect.Equal(t, "total wait", time.Since(start), 2*time.Second)
	})
}

// The pause after a download is 10 ms per object, but at least a second and at most a minute.
func TestDownloadsTakeTurnsAndPause(t *testing.T) {
	downloads := []struct {
		name     string
		wantWait time.Duration // before this download
		objects  int
	}{
		{name: "first", wantWait: 0, objects: 50_000},
		{name: "after 50,000 objects", wantWait: time.Minute, objects: 10},
		{name: "after 10 objects", wantWait: time.Second, objects: 350},
		{name: "after 350 objects", wantWait: 3500 * time.Millisecond, objects: 0},
	}
	synctest.Test(t, func(t *testing.T) {
		limits := newLiveLimits()
		previousEnd := time.Now()
		for _, download := range downloads {
			release, err := limits.waitToDownload(t.Context())
			if err != nil {
				t.Fatalf("%s: waitToDownload: %v", download.name, err)
			}
			expect.Equal(t, download.name+": wait", time.Since(previousEnd), download.wantWait)

			limits.pay(download.objects)
			requireDownloadsBlocked(t, limits, "during a download")

			release()
			previousEnd = time.Now()
			requireDownloadsBlocked(t, limits, "during the pause")
		}
	})
}

func requireDownloadsBlocked(t *testing.T, limits *liveLimits, when string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if _, err := limits.waitToDownload(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("waitToDownload %s: got error %v, want a timeout", when, err)
	}
}
