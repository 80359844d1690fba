// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// These tests run keep.Status in a real controller with a fake clock, starting with one Site. The
// controller's backoff doubles from 5 ms up to 1000 s. That allows 8 reconciles in the first
// second, and 3 in the second hour.

// After an error, the next reconcile comes after the backoff or RequeueAfter, whichever is shorter.
func TestRequeueAfterLimitsTheBackoff(t *testing.T) {
	stalledErr := keep.Stalled("Stall", "stall")
	terminalErr := reconcile.TerminalError(keeptest.ErrTimeout)
	tests := map[string]struct {
		err                         error
		delay                       time.Duration // the RequeueAfter that comes with err
		inFirstSecond, inSecondHour int32         // the expected reconciles
	}{
		"error":              {err: keeptest.ErrTimeout, delay: time.Minute, inFirstSecond: 8, inSecondHour: 60},
		"stalled":            {err: stalledErr, delay: time.Minute, inFirstSecond: 8, inSecondHour: 60},
		"terminal":           {err: terminalErr, delay: time.Minute, inFirstSecond: 1, inSecondHour: 60},
		"terminal, no delay": {err: terminalErr, delay: 0, inFirstSecond: 1, inSecondHour: 0},
		"long delay":         {err: keeptest.ErrTimeout, delay: 24 * time.Hour, inFirstSecond: 8, inSecondHour: 3},
		"negative delay":     {err: keeptest.ErrTimeout, delay: -time.Minute, inFirstSecond: 8, inSecondHour: 3},
	}
	for name, tc := range tests {
		keeptest.RunInBubble(t, name, func(t *testing.T) {
			var operator keeptest.SiteOperator
			work := keeptest.WorkReturning(reconcile.Result{RequeueAfter: tc.delay}, tc.err)

			operator.Start(t, work, builder.IgnoreOwnStatus)
			operator.WantReconciles(t, tc.inFirstSecond, time.Second)

			time.Sleep(time.Hour)
			operator.Reconciles.Store(0)
			operator.WantReconciles(t, tc.inSecondHour, time.Hour)
		})
	}
}

// The backoff that builds up during CreateWait must not delay the next attempt.
func TestStalledCreationIsSentAgainWhenCreateWaitEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var operator keeptest.SiteOperator
		external := keep.External[int]{
			Condition: "Created", CreateWait: keeptest.CreateWait, Find: keeptest.FindNothing, NoPlace: true, NoCluster: true,
		}
		sentAt := make(chan time.Time, 2)
		create := func() error {
			sentAt <- time.Now()
			return keep.Stalled("NameTaken", "already exists")
		}

		operator.Start(t, func(ctx context.Context, site *keeptest.Site) (reconcile.Result, error) {
			_, err := external.Ensure(ctx, operator.Client, site, create)
			return reconcile.Result{}, err
		}, builder.IgnoreOwnStatus)
		first, second := <-sentAt, <-sentAt

		if got := second.Sub(first); got < keeptest.CreateWait || got > keeptest.CreateWait+time.Second {
			t.Errorf("the second creation comes after %s, want %s and at most a second more", got, keeptest.CreateWait)
		}
	})
}

// A short RequeueAfter does not override the pause that a busy API server asks for.
func TestShortPollKeepsTheRetryAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var operator keeptest.SiteOperator
		retryInAnHourErr := apierrors.NewTooManyRequests("slow down", 3600)
		work := keeptest.WorkReturning(reconcile.Result{RequeueAfter: time.Second}, retryInAnHourErr)

		operator.Start(t, work, builder.IgnoreOwnStatus)

		operator.WantReconciles(t, 1, 40*time.Second) // the first attempt
		operator.WantReconciles(t, 1, time.Hour)      // one retry
	})
}

// Two Sites read each other, and fail with a new message each time. Their status writes must not
// trigger each other's reconciles, which would bypass the backoff.
func TestSiblingsKeepTheirBackoff(t *testing.T) {
	const maxCalls = 30 // in ten seconds, the backoff allows 11 for each Site
	external := keep.External[int]{
		Condition:  "Created",
		NoPlace:    true,
		NoCluster:  true,
		CreateWait: time.Hour,
		Find:       keeptest.FindNothing,
		DidNothing: func(error) bool { return true },
	}
	for _, throughExternal := range []bool{false, true} {
		keeptest.RunInBubble(t, fmt.Sprint("through External: ", throughExternal), func(t *testing.T) {
			var operator keeptest.SiteOperator
			var calls atomic.Int32
			failingCall := func() error {
				time.Sleep(10 * time.Millisecond) // lets the clock advance even in a busy loop
				return fmt.Errorf("request %d", calls.Add(1))
			}
			operator.Start(t, func(ctx context.Context, site *keeptest.Site) (reconcile.Result, error) {
				if err := operator.List(ctx, &keeptest.SiteList{}); err != nil {
					return reconcile.Result{}, errors.Join(err, failingCall())
				}
				if !throughExternal {
					return reconcile.Result{}, failingCall()
				}
				_, err := external.Ensure(ctx, operator.Client, site, failingCall)
				return reconcile.Result{}, err
			}, builder.IgnoreOwnStatus)

			keeptest.Must(t, operator.Create(t.Context(), keeptest.SiteNamed("shop")))
			time.Sleep(10 * time.Second)

			if got := calls.Load(); got > maxCalls {
				t.Errorf("got %d calls, want at most %d", got, maxCalls)
			}
		})
	}
}
