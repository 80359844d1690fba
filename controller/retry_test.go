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
)

// aftermath is what follows from the last of some reconciles of a key.
type aftermath struct {
	row      string // of the table, as the debug page shows it
	failures int
	state    string
	next     string // the delay and the cause of the next reconcile
}

// aftermathOf fails a key once, and lets the retry call last. logged has the lines of that retry.
func aftermathOf(t *testing.T, last reconcile.Func, change func(*Options)) (got aftermath, logged string) {
	var ids []types.UID
	var ended time.Time
	var lines logLines
	b := startController(t, uniqueName("aftermath"), func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		ids = append(ids, ReconcileIDFromContext(ctx))
		switch len(ids) {
		case 1:
			return reconcile.Result{}, errors.New("first")
		case 2:
			ended = time.Now()
			return last(ctx, req)
		}
		causes, _ := CausesFromContext(ctx)
		got.next = fmt.Sprint(time.Since(ended), causes[0].Event)
		return reconcile.Result{}, nil
	}, change, func(o *Options) { o.Logger = lines.logger(5) })
	b.history.RecordAll()
	b.queue.Add(request("p"))
	time.Sleep(5 * time.Millisecond)
	synctest.Wait()
	got.failures, got.state = b.queue.NumRequeues(request("p")), UnfinishedOf(t, b.name)
	for _, object := range b.history.State().Objects {
		got.row = object.Runs[len(object.Runs)-1].Result
	}
	time.Sleep(time.Minute)
	b.stop()
	return got, strings.Join(lines.with(string(ids[1])), "\n")
}

// noErrors is a list of errors that is empty.
type noErrors struct{ error }

func (noErrors) Unwrap() []error { return nil }

func TestWhatFollowsFromEachError(t *testing.T) {
	policy := func(name string, quiet bool, delay time.Duration) RetryPolicy {
		matches := func(err error) bool { return strings.Contains(err.Error(), name) }
		return RetryPolicy{Name: name, Quiet: quiet, Matches: matches, Delay: func(error) time.Duration { return delay }}
	}
	options := func(o *Options) {
		o.ReconciliationTimeout = time.Hour
		o.RetryPolicies = []RetryPolicy{policy("quota", true, time.Second), policy("busy", false, 0)}
	}
	failed, quiet := aftermath{"error", 2, "failing=1", "10ms retried"}, aftermath{"conflict", 2, "failing=1", "10ms retried"}
	waits := aftermath{"quota", 1, "waiting=1", "1s retried"}
	fieldManagers := []metav1.StatusCause{{Type: metav1.CauseTypeFieldManagerConflict}}
	for _, c := range []struct {
		err  error
		want aftermath
		says string
	}{
		{context.Canceled, failed, "Reconciler error"}, // the controller does not stop
		{noErrors{errTeapot}, failed, "Reconciler error"},
		{apierrors.NewApplyConflict(fieldManagers, "field"), failed, "Reconciler error"},
		{utilerrors.NewAggregate([]error{conflict(), errTeapot}), failed, "Reconciler error"},
		{utilerrors.NewAggregate([]error{conflict(), conflict()}), quiet, `"policy"="conflict"`},
		{fmt.Errorf("save: %w", errors.Join(conflict())), quiet, `"policy"="conflict"`},
		{reconcile.TerminalError(conflict()), aftermath{"terminal", 0, "stalled=1", ""}, "Reconciler error"},
		{serverError(500, 3), aftermath{"throttled", 1, "failing=1", "3s retried"}, "Reconciler error"},
		{errors.New("busy"), aftermath{"busy", 2, "failing=1", "10ms retried"}, "Reconciler error"},
		{errors.New("busy, quota"), waits, `"reason"="busy, quota"`},
		{reconcile.TerminalError(errors.New("quota")), waits, `"policy"="quota"`},
		{leftError("a"), aftermath{}, "until its namespace is watched"},
	} {
		synctest.Test(t, func(t *testing.T) {
			got, logged := aftermathOf(t, returning(reconcile.Result{}, c.err), options)
			if got != c.want || !strings.Contains(logged, c.says) || strings.Contains(logged, "ignored") {
				t.Errorf("%v: got %+v, want %+v and %s in\n%s", c.err, got, c.want, c.says, logged)
			}
		})
	}
}

func returning(result reconcile.Result, err error) reconcile.Func {
	return func(context.Context, reconcile.Request) (reconcile.Result, error) { return result, err }
}

func TestWhatFollowsFromEachResult(t *testing.T) {
	limited := func(err error) reconcile.Func {
		return func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
			unfinished.RetryWithin(ctx, time.Millisecond)
			return reconcile.Result{}, err
		}
	}
	panics := func(context.Context, reconcile.Request) (reconcile.Result, error) { panic("boom") }
	after := reconcile.Result{RequeueAfter: time.Second}
	for i, c := range []struct {
		last reconcile.Func
		want aftermath
		says string
	}{
		{returning(after, nil), aftermath{"requeue after 1s", 0, "", "1s requeued"}, `"after"="1s"`},
		{returning(after, errTeapot), aftermath{"error", 2, "failing=1", "10ms retried"}, "ignored"},
		{panics, aftermath{"panic", 2, "failing=1", "10ms retried"}, "boom"},
		{limited(nil), aftermath{"done", 0, "", ""}, "successful"},
		{limited(errTeapot), aftermath{"error", 2, "failing=1", "1ms retried"}, "teapot"},
		{limited(reconcile.TerminalError(errTeapot)), aftermath{"terminal", 0, "stalled=1", "1ms retried"}, "teapot"},
		{limited(leftError("a")), aftermath{}, "namespace is watched"},
	} {
		synctest.Test(t, func(t *testing.T) {
			got, logged := aftermathOf(t, c.last, func(o *Options) { o.ReconciliationTimeout = time.Hour })
			if got != c.want || !strings.Contains(logged, c.says) {
				t.Errorf("row %d: got %+v, want %+v and %s in\n%s", i, got, c.want, c.says, logged)
			}
		})
	}
}

func TestStopHidesNoOtherError(t *testing.T) {
	for says, err := range map[string]error{"Reconciler error": errTeapot, "controller is stopping": context.Canceled} {
		synctest.Test(t, func(t *testing.T) {
			var lines logLines
			b := startController(t, uniqueName("stops"), func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
				<-ctx.Done()
				return reconcile.Result{}, err
			}, func(o *Options) { o.Logger = lines.logger(1) })
			b.queue.Add(request("p"))
			synctest.Wait()
			b.stop()
			for _, want := range []string{says, "Shutdown signal received", "All workers finished"} {
				if len(lines.with(want)) != 1 {
					t.Errorf("no line has %q: %q", want, lines.with(""))
				}
			}
		})
	}
}

func TestOnlyClientGoQueueHasAnOverallLimit(t *testing.T) {
	for priorities, judge := range map[bool]workqueue.TypedRateLimiter[reconcile.Request]{
		true:  workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](5*time.Millisecond, time.Hour),
		false: workqueue.DefaultTypedControllerRateLimiter[reconcile.Request](),
	} {
		synctest.Test(t, func(t *testing.T) {
			limiter := newTestContext(t, Options{UsePriorityQueue: &priorities}).options.RateLimiter
			for i := range 110 {
				got := limiter.When(request(fmt.Sprint(i)))
				want := judge.When(request(fmt.Sprint(i)))
				if got != want {
					t.Fatalf("priority queue %t: key %d waits %s, want %s", priorities, i, got, want)
				}
			}
		})
	}
}
