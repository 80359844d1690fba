// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/internal/unfinished"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

var errDatabaseDown = errors.New("the database is down")

// A simulation runs a controller with one key in virtual time. All times count from its start.
type simulation struct {
	options    controller.TypedOptions[int]
	eventTimes []time.Duration // when an event queues the key
	duration   time.Duration
	reconcile  func(ctx context.Context, now time.Duration) error
}

// run returns the time of each reconcile.
func (s simulation) run(t *testing.T) (reconcileTimes []time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		s.options.SkipNameValidation = new(true)
		s.options.Logger = logr.Discard()
		s.options.Reconciler = reconcile.TypedFunc[int](func(ctx context.Context, _ int) (reconcile.Result, error) {
			reconcileTimes = append(reconcileTimes, time.Since(start))
			return reconcile.Result{}, s.reconcile(ctx, time.Since(start))
		})
		c, err := controller.NewTypedUnmanaged("simulation", s.options)
		must(t, err)

		scheduleEvents := func(_ context.Context, q workqueue.TypedRateLimitingInterface[int]) error {
			for _, at := range s.eventTimes {
				time.AfterFunc(at, func() { q.Add(1) })
			}
			return nil
		}
		must(t, c.Watch(source.TypedFunc[int](scheduleEvents)))

		ctx, cancel := context.WithTimeout(t.Context(), s.duration)
		defer cancel()
		must(t, c.Start(ctx))
	})
	return reconcileTimes
}

// An outage takes the first five seconds of every hour.
const outageLength = 5 * time.Second

func duringOutage(now time.Duration) bool { return now%time.Hour < outageLength }

// twoOutages simulates two hours. During each outage, ten events arrive and all reconciles fail.
func twoOutages() simulation {
	sim := simulation{duration: 2 * time.Hour}
	for at := time.Duration(0); at < outageLength; at += 500 * time.Millisecond {
		sim.eventTimes = append(sim.eventTimes, at, time.Hour+at)
	}
	sim.reconcile = func(_ context.Context, now time.Duration) error {
		if duringOutage(now) {
			return errDatabaseDown
		}
		return nil
	}
	return sim
}

// client-go doubles the delay after every failure, so events during a short outage could postpone
// the retry by minutes. The default backoff is at most a second longer than the key has been
// failing.
func TestEventsDoNotInflateTheBackoff(t *testing.T) {
	const maxBackoff = outageLength + time.Second
	for _, usePriorityQueue := range []bool{true, false} {
		t.Run(fmt.Sprintf("priority queue=%t", usePriorityQueue), func(t *testing.T) {
			sim := twoOutages()
			sim.options.UsePriorityQueue = &usePriorityQueue

			times := sim.run(t)

			successes := slices.DeleteFunc(times, duringOutage)
			if len(successes) != 2 {
				t.Fatalf("got successes at %v, want one after each of the two outages", successes)
			}
			for i, outageEnd := range []time.Duration{outageLength, time.Hour + outageLength} {
				if delay := successes[i] - outageEnd; delay > maxBackoff {
					t.Errorf("recovered %v after outage %d, want at most %v", delay, i+1, maxBackoff)
				}
			}
		})
	}
}

// A custom rate limiter is not capped, so the ten events of an outage drive it to its maximum.
func TestOwnRateLimiterIsLeftAlone(t *testing.T) {
	const maxDelay = time.Minute
	sim := twoOutages()
	sim.options.RateLimiter = workqueue.NewTypedItemExponentialFailureRateLimiter[int](time.Second, maxDelay)

	times := sim.run(t)

	lastEvent := slices.Max(sim.eventTimes)
	expect.Equal(t, "time of the last retry", times[len(times)-1], lastEvent+maxDelay)
}

// If no further event arrives, a failing key is retried at the same times as with client-go.
func TestBackoffWithoutEventsIsThatOfClientGo(t *testing.T) {
	for _, usePriorityQueue := range []bool{true, false} {
		t.Run(fmt.Sprintf("priority queue=%t", usePriorityQueue), func(t *testing.T) {
			withDefault := simulation{
				options:    controller.TypedOptions[int]{UsePriorityQueue: &usePriorityQueue},
				eventTimes: []time.Duration{0},
				duration:   2 * time.Hour,
				reconcile:  func(context.Context, time.Duration) error { return errDatabaseDown },
			}
			withClientGo := withDefault
			withClientGo.options.RateLimiter = workqueue.DefaultTypedControllerRateLimiter[int]()

			got := withDefault.run(t)
			want := withClientGo.run(t)

			expect.Equal(t, "times of the reconciles", got, want)
			if len(got) < 20 {
				t.Errorf("got %d reconciles, want at least 20 to reach the longest delay", len(got))
			}
		})
	}
}

// RetryWithin, which keep.Status calls for a RequeueAfter, caps the backoff. It must not shorten a
// pause that the server or a RetryPolicy has asked for.
func TestTimerShortensNoRequestedPause(t *testing.T) {
	const backoffCap = 10 * time.Minute
	const oneHour = 3600 // Retry-After, in seconds
	throttledErr := apierrors.NewTooManyRequests("slow down", oneHour)
	cases := map[string]struct {
		err         error
		policyDelay time.Duration // applies to errDatabaseDown
		wantPause   time.Duration
	}{
		"429":                 {err: throttledErr, wantPause: time.Hour},
		"504":                 {err: apierrors.NewTimeoutError("busy", oneHour), wantPause: time.Hour},
		"joined 429":          {err: errors.Join(errors.New("other"), throttledErr), wantPause: time.Hour},
		"terminal 429":        {err: reconcile.TerminalError(throttledErr), wantPause: time.Hour},
		"429 without a pause": {err: apierrors.NewTooManyRequests("slow down", 0), wantPause: backoffCap},
		"policy, long delay":  {err: errDatabaseDown, policyDelay: time.Hour, wantPause: time.Hour},
		"policy, short delay": {err: errDatabaseDown, policyDelay: time.Minute, wantPause: time.Minute},
		"policy, no delay":    {err: errDatabaseDown, wantPause: backoffCap},
	}
	for name, tc := range cases {
		for _, usePriorityQueue := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s,priority queue=%t", name, usePriorityQueue), func(t *testing.T) {
				sim := simulation{eventTimes: []time.Duration{0}, duration: 90 * time.Minute}
				sim.options.UsePriorityQueue = &usePriorityQueue
				sim.options.RetryPolicies = []controller.RetryPolicy{{
					Matches: func(err error) bool { return errors.Is(err, errDatabaseDown) },
					Delay:   func(error) time.Duration { return tc.policyDelay },
				}}
				sim.reconcile = func(ctx context.Context, _ time.Duration) error {
					unfinished.RetryWithin(ctx, backoffCap)
					return tc.err
				}

				times := sim.run(t)

				if len(times) < 2 {
					t.Fatalf("got reconciles at %v, want at least two", times)
				}
				last := len(times) - 1
				expect.Equal(t, "pause before the last reconcile", times[last]-times[last-1], tc.wantPause)
			})
		}
	}
}
