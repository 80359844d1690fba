// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/internal/unfinished"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The default delays after the first and the second failure of a key.
const (
	firstBackoff  = 5 * time.Millisecond
	secondBackoff = 10 * time.Millisecond
)

// effects is what a controller has done with the return values of a reconcile.
type effects struct {
	result    string        // as the debug page shows it
	failures  int           // the rate limiter's count: 0 if reset, 1 if unchanged, 2 if increased
	gauges    string        // of unfinished objects, as state=count
	nextIn    time.Duration // the time until the next reconcile
	nextCause string        // why that reconcile ran; empty if none follows
}

// retriedWithBackoff returns the effects of an ordinary second failure.
func retriedWithBackoff(result string) effects {
	return effects{result: result, failures: 2, gauges: "failing=1", nextIn: secondBackoff, nextCause: "retried"}
}

// reconcileAfterOneFailure lets the key a/p fail once, so that a reset of its backoff can be seen.
// It then calls r for the retry, and returns the effects and the log of that call.
func reconcileAfterOneFailure(t *testing.T, r reconcile.Func, opts ...func(*Options)) (got effects, logged string) {
	var reconcileIDs []types.UID
	var retryTime time.Time
	reconciler := func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		reconcileIDs = append(reconcileIDs, ReconcileIDFromContext(ctx))
		switch len(reconcileIDs) {
		case 1:
			return reconcile.Result{}, errors.New("first")
		case 2:
			retryTime = time.Now()
			return r(ctx, req)
		default:
			causes, _ := CausesFromContext(ctx)
			got.nextIn = time.Since(retryTime)
			got.nextCause = causes[0].Event.String()
			return reconcile.Result{}, nil
		}
	}
	var logs logLines
	logVerbosely := func(o *Options) { o.Logger = logs.logger(5) }
	c := startController(t, uniqueName("effects"), reconciler, append(opts, logVerbosely)...)
	c.history.RecordAll()

	c.queue.Add(request("p"))
	time.Sleep(firstBackoff)
	synctest.Wait()

	got.failures = c.queue.NumRequeues(request("p"))
	got.gauges = UnfinishedGauges(t, c.name)
	for _, object := range c.history.State().Objects { // at most one
		got.result = object.Runs[len(object.Runs)-1].Result
	}

	time.Sleep(time.Minute) // until the next reconcile, if any
	c.stop()
	retryID := string(reconcileIDs[1])
	return got, strings.Join(logs.with(retryID), "\n")
}

// withLongTimeout gives each reconcile a context of its own, which is cancelled when it returns.
// The controller must not mistake that for its own shutdown.
func withLongTimeout(o *Options) { o.ReconciliationTimeout = time.Hour }

// withQuotaAndBusyPolicies adds two policies. Each matches the errors that contain its name.
func withQuotaAndBusyPolicies(o *Options) {
	o.RetryPolicies = []RetryPolicy{{
		Name:    "quota",
		Quiet:   true,
		Matches: func(err error) bool { return strings.Contains(err.Error(), "quota") },
		Delay:   func(error) time.Duration { return time.Second },
	}, {
		Name:    "busy",
		Matches: func(err error) bool { return strings.Contains(err.Error(), "busy") },
		Delay:   func(error) time.Duration { return 0 },
	}}
}

// emptyJoinError looks like a result of errors.Join, but wraps no errors.
type emptyJoinError struct{ error }

func (emptyJoinError) Unwrap() []error { return nil }

// The class of an error decides how a key is retried, counted and logged. The user's policies come
// first. An error counts as a harmless conflict only if it consists of nothing else.
func TestWhatFollowsFromEachError(t *testing.T) {
	const errorLog, conflictLog = "Reconciler error", `"policy"="conflict"`
	asError, asConflict := retriedWithBackoff("error"), retriedWithBackoff("conflict")
	asQuota := effects{result: "quota", failures: 1, gauges: "waiting=1", nextIn: time.Second, nextCause: "retried"}
	fieldManagerCause := []metav1.StatusCause{{Type: metav1.CauseTypeFieldManagerConflict}}

	cases := map[string]struct {
		err     error
		want    effects
		wantLog string
	}{
		"cancelled without a shutdown": {err: context.Canceled, want: asError, wantLog: errorLog},
		"empty list of errors":         {err: emptyJoinError{errTeapot}, want: asError, wantLog: errorLog},
		"conflict of field managers": {
			err:  apierrors.NewApplyConflict(fieldManagerCause, "field"),
			want: asError, wantLog: errorLog,
		},
		"conflict beside another error": {
			err:  utilerrors.NewAggregate([]error{conflict(), errTeapot}),
			want: asError, wantLog: errorLog,
		},
		"two conflicts": {
			err:  utilerrors.NewAggregate([]error{conflict(), conflict()}),
			want: asConflict, wantLog: conflictLog,
		},
		"wrapped conflict": {
			err:  fmt.Errorf("save: %w", errors.Join(conflict())),
			want: asConflict, wantLog: conflictLog,
		},
		"terminal conflict": {
			err:  reconcile.TerminalError(conflict()),
			want: effects{result: "terminal", gauges: "stalled=1"}, wantLog: errorLog,
		},
		"status 500 with Retry-After: 3": {
			err: serverError(500, 3),
			want: effects{
				result: "throttled", failures: 1, gauges: "failing=1",
				nextIn: 3 * time.Second, nextCause: "retried",
			},
			wantLog: errorLog,
		},
		"policy without a delay": {
			err:  errors.New("busy"),
			want: retriedWithBackoff("busy"), wantLog: errorLog,
		},
		"the first policy wins": {
			err:  errors.New("busy, quota"),
			want: asQuota, wantLog: `"reason"="busy, quota"`,
		},
		"policy for a terminal error": {
			err:  reconcile.TerminalError(errors.New("quota")),
			want: asQuota, wantLog: `"policy"="quota"`,
		},
		"a key of an unwatched namespace is forgotten": {
			err:  unwatchedNamespaceError("a"),
			want: effects{}, wantLog: "until its namespace is watched",
		},
	}
	for name, tc := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			reconciler := returning(reconcile.Result{}, tc.err)

			got, logged := reconcileAfterOneFailure(t, reconciler, withLongTimeout, withQuotaAndBusyPolicies)

			expect.Equal(t, "effects", got, tc.want)
			expect.Contains(t, "log", logged, tc.wantLog)
			expect.Equal(t, "the log warns of an ignored Result", strings.Contains(logged, "ignored"), false)
		})
	}
}

// RequeueAfter and RequeueWithin apply only after a success. RetryWithin caps the delay only after an
// error.
func TestWhatFollowsFromEachResult(t *testing.T) {
	const limit = time.Millisecond // shorter than the backoff
	retryWithinLimit := func(err error) reconcile.Func {
		return func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			unfinished.RetryWithin(ctx, limit)
			return reconcile.Result{}, err
		}
	}
	requeueWithinASecond := func(result reconcile.Result, err error) reconcile.Func {
		return func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			unfinished.RequeueWithin(ctx, time.Second)
			return result, err
		}
	}
	cases := map[string]struct {
		reconciler reconcile.Func
		want       effects
		wantLog    string
	}{
		"RequeueWithin": {
			reconciler: requeueWithinASecond(reconcile.Result{}, nil),
			want:       effects{result: "requeue after 1s", nextIn: time.Second, nextCause: "requeued"},
		},
		"RequeueWithin and a longer RequeueAfter": {
			reconciler: requeueWithinASecond(reconcile.Result{RequeueAfter: time.Hour}, nil),
			want:       effects{result: "requeue after 1s", nextIn: time.Second, nextCause: "requeued"},
		},
		"RequeueWithin and a shorter RequeueAfter": {
			reconciler: requeueWithinASecond(reconcile.Result{RequeueAfter: limit}, nil),
			want:       effects{result: "requeue after 1ms", nextIn: limit, nextCause: "requeued"},
		},
		"RequeueWithin and an error": {reconciler: requeueWithinASecond(reconcile.Result{}, errTeapot), want: retriedWithBackoff("error")},
		"RequeueAfter": {
			reconciler: returning(reconcile.Result{RequeueAfter: time.Second}, nil),
			want:       effects{result: "requeue after 1s", nextIn: time.Second, nextCause: "requeued"},
			wantLog:    `"after"="1s"`,
		},
		"RequeueAfter with an error": {
			reconciler: returning(reconcile.Result{RequeueAfter: time.Second}, errTeapot),
			want:       retriedWithBackoff("error"),
			wantLog:    "ignored",
		},
		"panic": {
			reconciler: func(context.Context, reconcile.Request) (reconcile.Result, error) { panic("boom") },
			want:       retriedWithBackoff("panic"),
			wantLog:    "boom",
		},
		"RetryWithin and success": {
			reconciler: retryWithinLimit(nil),
			want:       effects{result: "done"},
			wantLog:    "successful",
		},
		"RetryWithin and an error": {
			reconciler: retryWithinLimit(errTeapot),
			want: effects{
				result: "error", failures: 2, gauges: "failing=1",
				nextIn: limit, nextCause: "retried",
			},
			wantLog: "teapot",
		},
		"RetryWithin and a terminal error": {
			reconciler: retryWithinLimit(reconcile.TerminalError(errTeapot)),
			want:       effects{result: "terminal", gauges: "stalled=1", nextIn: limit, nextCause: "retried"},
			wantLog:    "teapot",
		},
		"RetryWithin in an unwatched namespace": {
			reconciler: retryWithinLimit(unwatchedNamespaceError("a")),
			want:       effects{}, // the key is forgotten
			wantLog:    "namespace is watched",
		},
	}
	for name, tc := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			got, logged := reconcileAfterOneFailure(t, tc.reconciler, withLongTimeout)

			expect.Equal(t, "effects", got, tc.want)
			expect.Contains(t, "log", logged, tc.wantLog)
		})
	}
}

// During a shutdown, context.Canceled is expected. Any other error is still logged as an error.
func TestStopHidesNoOtherError(t *testing.T) {
	cases := map[string]struct {
		err     error
		wantLog string
	}{
		"cancelled":   {err: context.Canceled, wantLog: "controller is stopping"},
		"other error": {err: errTeapot, wantLog: "Reconciler error"},
	}
	for name, tc := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			failAtStop := func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
				<-ctx.Done()
				return reconcile.Result{}, tc.err
			}
			var logs logLines
			c := startController(t, uniqueName("stops"), failAtStop, func(o *Options) { o.Logger = logs.logger(1) })
			c.queue.Add(request("p"))
			synctest.Wait()

			c.stop()

			expectLoggedOnce(t, &logs, tc.wantLog)
			expectLoggedOnce(t, &logs, "Shutdown signal received")
			expectLoggedOnce(t, &logs, "All workers finished")
		})
	}
}

// With the priority queue, the default rate limiter only backs off per key. With client-go's queue,
// it also limits the retries of all keys together, as client-go's default does.
func TestOnlyClientGoQueueHasAnOverallLimit(t *testing.T) {
	perKey := workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](firstBackoff, time.Hour)
	perKeyAndOverall := workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]()
	cases := map[string]struct {
		usePriorityQueue bool
		wantLike         workqueue.TypedRateLimiter[reconcile.Request]
	}{
		"priority queue":  {usePriorityQueue: true, wantLike: perKey},
		"client-go queue": {usePriorityQueue: false, wantLike: perKeyAndOverall},
	}
	for name, tc := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			options := Options{Reconciler: nop, UsePriorityQueue: &tc.usePriorityQueue}
			must(t, options.complete("limits")) // fills in the default RateLimiter

			for i := range 110 { // more than client-go's burst of 100
				key := request(fmt.Sprint(i))
				if got, want := options.RateLimiter.When(key), tc.wantLike.When(key); got != want {
					t.Fatalf("key %d waits %s, want %s", i, got, want)
				}
			}
		})
	}
}
