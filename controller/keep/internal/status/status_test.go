// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// keep.Status runs the work of a reconcile, turns its error into conditions, and writes the status.
// The helper StatusAfterError calls it for a freshly read Site, with work that returns a given
// error.

// storedConditions reloads site, and returns its conditions in the form "Type=Status/Reason".
func storedConditions(t *testing.T, c client.Client, site *keeptest.Site) []string {
	t.Helper()
	keeptest.Reload(t, c, site)
	var all []string
	for _, condition := range site.Status.Conditions {
		all = append(all, fmt.Sprintf("%s=%s/%s", condition.Type, condition.Status, condition.Reason))
	}
	return all
}

// The most serious part of an error decides the conditions. Waiting is not returned as an error,
// and a conflict leaves the conditions as they were.
func TestOutcomes(t *testing.T) {
	waitErr, stallErr := keep.Waiting("Wait", "wait"), keep.Stalled("Stall", "stall")
	conflictErr := apierrors.NewConflict(schema.GroupResource{}, "x", keeptest.ErrTimeout)
	waiting := []string{"Ready=False/Wait", "Reconciling=True/Wait"}
	retrying := []string{"Ready=False/Retrying", "Reconciling=True/Retrying"}
	stalled := []string{"Ready=False/Stall", "Stalled=True/Stall"}
	failed := []string{"Ready=False/Failed", "Stalled=True/Failed"}
	asBefore := []string{"Ready=False/Before", "Stalled=True/Before"}
	tests := map[string]struct {
		workErr   error
		want      []string
		wantNoErr bool // otherwise Status returns workErr
	}{
		"success":      {workErr: nil, want: []string{"Ready=True/Reconciled"}, wantNoErr: true},
		"wait":         {workErr: waitErr, want: waiting, wantNoErr: true},
		"wrapped wait": {workErr: fmt.Errorf("x: %w", waitErr), want: waiting, wantNoErr: true},
		"two waits":    {workErr: errors.Join(waitErr, keep.Waiting("Second", "wait")), want: waiting, wantNoErr: true},

		"failure":              {workErr: keeptest.ErrTimeout, want: retrying},
		"wait and failure":     {workErr: errors.Join(waitErr, keeptest.ErrTimeout), want: retrying},
		"wait and stall":       {workErr: utilerrors.NewAggregate([]error{waitErr, stallErr}), want: stalled},
		"stall":                {workErr: stallErr, want: stalled},
		"stall around a wait":  {workErr: keep.Stalled("Stall", "%w", waitErr), want: stalled},
		"terminal":             {workErr: reconcile.TerminalError(keeptest.ErrTimeout), want: failed},
		"terminal stall":       {workErr: reconcile.TerminalError(stallErr), want: stalled},
		"conflict":             {workErr: conflictErr, want: asBefore},
		"conflict and failure": {workErr: errors.Join(conflictErr, keeptest.ErrTimeout), want: retrying},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			c, site := keeptest.NewSite()
			_, err := keeptest.StatusAfterError(t, c, site, keep.Stalled("Before", "before"))
			keeptest.WantReason(t, err, "Before")
			keeptest.Reload(t, c, site)
			workResult := reconcile.Result{RequeueAfter: time.Hour, Priority: new(3)}
			work := keeptest.WorkReturning(workResult, tc.workErr)
			// An error is returned with the priority, but without RequeueAfter.
			wantResult, wantErr := reconcile.Result{Priority: workResult.Priority}, tc.workErr
			if tc.wantNoErr {
				wantResult, wantErr = workResult, nil
			}

			result, err := keep.Status(t.Context(), c, site, work)

			if result != wantResult {
				t.Errorf("got the result %+v, want %+v", result, wantResult)
			}
			expect.Equal(t, "error", fmt.Sprint(err), fmt.Sprint(wantErr))
			expect.Equal(t, "conditions", storedConditions(t, c, site), tc.want)
			expect.Equal(t, "observedGeneration", site.Status.ObservedGeneration, 1)

			version := site.ResourceVersion
			_, _ = keep.Status(t.Context(), c, site, work)
			expect.Equal(t, "resourceVersion after the same outcome again", site.ResourceVersion, version)
		})
	}
}

// Each status write triggers a reconcile, so a message that always differs would cause a busy loop.
// Status postpones such writes by growing pauses, which it returns as RequeueAfter.
func TestPausesBetweenMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, site := keeptest.NewSite()
		reportMessage := func(message string) (pause time.Duration) {
			result, err := keeptest.StatusAfterError(t, c, site, keep.Waiting("Busy", "%s", message))
			keeptest.Must(t, err)
			keeptest.Reload(t, c, site)
			written := keeptest.ReadyCondition(site).Message == message
			expect.Equal(t, message+" is written", written, result.RequeueAfter == 0)
			return result.RequeueAfter
		}

		// The first write and three more are free. After that, a pause precedes each write.
		wantSeconds := []int{0, 0, 0, 0, 1, 0, 2, 0, 4, 0, 8, 0, 16, 0, 32, 0, 60, 0, 60}
		var gotSeconds []int
		for i := range wantSeconds {
			pause := reportMessage(fmt.Sprint("request ", i))
			gotSeconds = append(gotSeconds, int(pause/time.Second))
			time.Sleep(pause)
		}
		expect.Equal(t, "pauses in seconds", gotSeconds, wantSeconds)

		// Real progress needs no pause, because the reconcile after each write repeats the message.
		for i := range 10 {
			message := fmt.Sprint("step ", i)
			expect.Equal(t, "pause for "+message, reportMessage(message), 0)
			expect.Equal(t, "pause for the repeat of "+message, reportMessage(message), 0)
		}
	})
}

// A postponed message needs another reconcile, so Status requeues unless the error is retried
// anyway.
func TestMessageThatWaitsGetsAnotherReconcile(t *testing.T) {
	waitErr := keep.Waiting("Busy", "busy")
	tests := map[string]struct {
		workErr              error
		workDelay, wantDelay time.Duration
		wantErr              bool
	}{
		"a long poll":  {workErr: waitErr, workDelay: time.Hour, wantDelay: time.Second},
		"a short poll": {workErr: waitErr, workDelay: time.Millisecond, wantDelay: time.Millisecond},
		"terminal":     {workErr: reconcile.TerminalError(keeptest.ErrTimeout), wantDelay: time.Second},
		"retried":      {workErr: keeptest.ErrTimeout, wantDelay: 0, wantErr: true},
	}
	for name, tc := range tests {
		keeptest.RunInBubble(t, name, func(t *testing.T) {
			c, site := keeptest.NewSite()
			var result reconcile.Result
			var err error

			for i := range 5 { // the fifth message is postponed by a second
				numberedErr := fmt.Errorf("%d: %w", i, tc.workErr)
				work := keeptest.WorkReturning(reconcile.Result{RequeueAfter: tc.workDelay}, numberedErr)
				keeptest.Reload(t, c, site)
				result, err = keep.Status(t.Context(), c, site, work)
			}

			expect.Equal(t, "RequeueAfter", result.RequeueAfter, tc.wantDelay)
			expect.Equal(t, fmt.Sprintf("an error is returned (%v)", err), err != nil, tc.wantErr)

			// A new reason is written at once.
			_, err = keeptest.StatusAfterError(t, c, site, keep.Waiting("New", "new"))
			keeptest.Must(t, err)
			keeptest.Reload(t, c, site)
			expect.Contains(t, "message", keeptest.ReadyCondition(site).Message, "new")
		})
	}
}

// Work that builds the status from scratch must not cause a new lastTransitionTime, and so a write.
func TestClearedStatusKeepsItsTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, site := keeptest.NewSite()
		rebuildStatus := func(context.Context) error {
			site.Status = keeptest.SiteStatus{Available: 1}
			return nil
		}
		keeptest.Must(t, keeptest.RunInStatus(t.Context(), c, site, rebuildStatus))
		version := site.ResourceVersion
		time.Sleep(time.Minute)

		keeptest.Must(t, keeptest.RunInStatus(t.Context(), c, site, rebuildStatus))

		expect.Equal(t, "resourceVersion", site.ResourceVersion, version)
	})
}

// A cancelled context means that the controller is stopping, which says nothing about the object.
func TestStopIsNotReported(t *testing.T) {
	c, site := keeptest.NewSite()
	ctx, stop := context.WithCancel(t.Context())
	stop()

	_, err := keep.Status(ctx, c, site, keeptest.WorkReturning(reconcile.Result{}, ctx.Err()))

	expect.ErrorIs(t, "Status", err, context.Canceled)
	expect.Equal(t, "conditions", storedConditions(t, c, site), nil)
}

// If Status cannot write conditions to an object, its error says what the object lacks.
func TestUnusableObjects(t *testing.T) {
	site := keeptest.SiteNamed("blog")
	c := fake.NewClientBuilder().WithScheme(keeptest.NewScheme()).WithObjects(site).Build()

	// The kind has no status subresource. IgnoreNotFound must not hide that.
	_, err := keeptest.StatusAfterError(t, c, site, nil)
	keeptest.WantError(t, client.IgnoreNotFound(err), "call WithStatusSubresource")

	// The conditions of a Pod have another type.
	_, err = keep.Status(t.Context(), c, &corev1.Pod{}, nil)
	keeptest.WantError(t, err, "of type []metav1.Condition")

	_, err = keep.Status(t.Context(), c, (*keeptest.Site)(nil), nil)
	keeptest.WantError(t, err, "of type []metav1.Condition")

	_, err = keep.Status(t.Context(), c, &keeptest.Site{}, nil)
	keeptest.WantError(t, err, "read it with the client first")
}

// It is not an error if a terminating object loses its last finalizer during the work.
func TestObjectThatIsGoneNeedsNoStatus(t *testing.T) {
	tests := map[string]struct {
		work         func(*keeptest.Fixture)
		wantRequests []string // a "live get" asks the server whether the object is gone
	}{
		"removed by others": {
			work:         func(f *keeptest.Fixture) { f.PatchAsUser(keeptest.SiteNamed("blog"), keeptest.RemoveFinalizers) },
			wantRequests: []string{"status", "live get"},
		},
		"written, and then removed by others": {
			work: func(f *keeptest.Fixture) {
				f.PatchAsUser(f.Site, `{"metadata":{"labels":{"a":"b"}}}`)
				f.PatchAsUser(keeptest.SiteNamed("blog"), keeptest.RemoveFinalizers)
			},
			wantRequests: []string{"get", "live get"},
		},
		"removed by its own clean-up": {
			work: func(f *keeptest.Fixture) {
				_, err := keep.Finalizer(f.Context, f, f.Site, keeptest.SiteFinalizer, keeptest.DoNothing)
				keeptest.Must(f.T, err)
			},
			wantRequests: []string{"patch"},
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.StartDeletingSite()

			err := f.RunInStatus(func(context.Context) error {
				tc.work(f)
				return nil
			})

			keeptest.Must(t, err)
			expect.Equal(t, "requests", f.SentVerbs, tc.wantRequests)
		})
	}
}
