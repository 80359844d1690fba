// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// report reads a Site again, and runs Status with work that only returns.
func report(ctx context.Context, t *testing.T, c client.Client, site *Site, result reconcile.Result, err error) (reconcile.Result, error) {
	t.Helper()
	must(t, c.Get(context.WithoutCancel(ctx), client.ObjectKeyFromObject(site), site))
	return keep.Status(ctx, c, site, func(context.Context, *Site) (reconcile.Result, error) { return result, err })
}

func storedConditions(t *testing.T, c client.Client, site *Site) string {
	t.Helper()
	must(t, c.Get(context.Background(), client.ObjectKeyFromObject(site), site))
	var all []string
	for _, c := range site.Status.Conditions {
		all = append(all, fmt.Sprintf("%s=%s/%s", c.Type, c.Status, c.Reason))
	}
	return strings.Join(all, " ")
}

func TestOutcomes(t *testing.T) {
	failure, wait, stall := errors.New("failure"), keep.Waiting("Wait", "wait"), keep.Stalled("Stall", "stall")
	conflict := apierrors.NewConflict(schema.GroupResource{}, "x", failure)
	const waiting, retrying = "Ready=False/Wait Reconciling=True/Wait", "Ready=False/Retrying Reconciling=True/Retrying"
	const stalled = "Ready=False/Stall Stalled=True/Stall"
	for name, test := range map[string]struct {
		err        error
		conditions string
		returned   bool
	}{
		"success":              {nil, "Ready=True/Reconciled", false},
		"waiting":              {wait, waiting, false},
		"wrapped waiting":      {fmt.Errorf("x: %w", wait), waiting, false},
		"only waits":           {errors.Join(wait, keep.Waiting("Second", "wait")), waiting, false},
		"wait and failure":     {errors.Join(wait, failure), retrying, true},
		"wait and stall":       {utilerrors.NewAggregate([]error{wait, stall}), stalled, true},
		"stalled":              {stall, stalled, true},
		"stall around a wait":  {keep.Stalled("Stall", "%w", wait), stalled, true},
		"terminal":             {reconcile.TerminalError(failure), "Ready=False/Failed Stalled=True/Failed", true},
		"terminal stall":       {reconcile.TerminalError(stall), stalled, true},
		"conflict":             {conflict, "Ready=False/Before Stalled=True/Before", true},
		"conflict and failure": {errors.Join(conflict, failure), retrying, true},
		"failure":              {failure, retrying, true},
	} {
		t.Run(name, func(t *testing.T) {
			c, site := newSite()
			_, _ = report(t.Context(), t, c, site, reconcile.Result{}, keep.Stalled("Before", "before"))
			result := reconcile.Result{RequeueAfter: time.Hour, Priority: new(3)}
			wantResult, wantErr := result, error(nil)
			if test.returned {
				wantResult.RequeueAfter, wantErr = 0, test.err
			}
			if got, err := report(t.Context(), t, c, site, result, test.err); got != wantResult || fmt.Sprint(err) != fmt.Sprint(wantErr) {
				t.Errorf("got %v, %v; want %v, %v", got, err, wantResult, wantErr)
			}
			if got := storedConditions(t, c, site); got != test.conditions || site.Status.ObservedGeneration != 1 {
				t.Errorf("got %q for generation %d, want %q for 1", got, site.Status.ObservedGeneration, test.conditions)
			}
			version := site.ResourceVersion
			if _, _ = report(t.Context(), t, c, site, result, test.err); site.ResourceVersion != version {
				t.Error("the same status was written again")
			}
		})
	}
}

func TestPausesBetweenMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, site := newSite()
		say := func(text string) (pause time.Duration) {
			result, err := report(t.Context(), t, c, site, reconcile.Result{}, keep.Waiting("Busy", "%s", text))
			storedConditions(t, c, site)
			if written := site.Status.Conditions[0].Message == text; err != nil || written != (result.RequeueAfter == 0) {
				t.Fatalf("%q: written is %t, with %v, %v", text, written, result, err)
			}
			return result.RequeueAfter
		}
		var pauses []int
		for i := range 19 {
			pause := say(fmt.Sprint("request ", i))
			pauses = append(pauses, int(pause/time.Second))
			time.Sleep(pause)
		}
		if want := []int{0, 0, 0, 0, 1, 0, 2, 0, 4, 0, 8, 0, 16, 0, 32, 0, 60, 0, 60}; !slices.Equal(pauses, want) {
			t.Errorf("the pauses are %v, want %v", pauses, want)
		}
		// Progress needs no pause: the reconcile after each write finds the same message.
		for i := range 20 {
			if pause := say(fmt.Sprint("step ", i/2)); pause != 0 {
				t.Fatalf("run %d has to wait for %s", i, pause)
			}
		}
	})
}

func TestClearedStatusKeepsItsTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, site := newSite()
		var versions []string
		for range 2 {
			_, err := keep.Status(t.Context(), c, site, func(_ context.Context, site *Site) (reconcile.Result, error) {
				site.Status = SiteStatus{Available: 1}
				return reconcile.Result{}, nil
			})
			must(t, err)
			versions = append(versions, site.ResourceVersion)
			time.Sleep(time.Minute)
		}
		if versions[0] != versions[1] {
			t.Error("the same status was written again")
		}
	})
}

func TestFailedWriteIsRetried(t *testing.T) {
	c, site := newSite()
	failing := interceptor.NewClient(c, interceptor.Funcs{
		SubResourcePatch: func(ctx context.Context, _ client.Client, _ string, _ client.Object, _ client.Patch, _ ...client.SubResourcePatchOption) error {
			<-ctx.Done()
			return ctx.Err()
		},
	})
	for _, work := range []error{nil, keep.Waiting("Wait", "wait"), errors.New("failure"), reconcile.TerminalError(errors.New("failure"))} {
		synctest.Test(t, func(t *testing.T) {
			_, err := report(t.Context(), t, failing, site, reconcile.Result{}, work)
			wantError(t, err, "write the status: context deadline exceeded")
			if controller.Terminal.Matches(err) || strings.Contains(fmt.Sprint(work), "failure") != strings.Contains(fmt.Sprint(err), "failure") {
				t.Errorf("after %v, the error is %v", work, err)
			}
		})
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, stop)
		_, err := report(ctx, t, failing, site, reconcile.Result{}, nil)
		wantError(t, err, "write the status: context canceled")
	})
}

func TestStopIsNotReported(t *testing.T) {
	c, site := newSite()
	ctx, stop := context.WithCancel(t.Context())
	stop()
	_, err := report(ctx, t, c, site, reconcile.Result{}, ctx.Err())
	if !errors.Is(err, context.Canceled) || storedConditions(t, c, site) != "" {
		t.Errorf("got %v and the conditions %q", err, storedConditions(t, c, site))
	}
}

func TestUnusableObjects(t *testing.T) {
	site := &Site{ObjectMeta: named("blog")}
	c := fake.NewClientBuilder().WithScheme(newScheme()).WithObjects(site).Build()
	_, err := report(t.Context(), t, c, site, reconcile.Result{}, nil)
	wantError(t, client.IgnoreNotFound(err), "call WithStatusSubresource")
	_, err = keep.Status(t.Context(), c, &corev1.Pod{}, nil)
	wantError(t, err, "of type []metav1.Condition")
	_, err = keep.Status(t.Context(), c, (*Site)(nil), nil)
	wantError(t, err, "of type []metav1.Condition")
	_, err = keep.Status(t.Context(), c, &Site{}, nil)
	wantError(t, err, "read it with the client first")
}

func TestMessageThatWaitsGetsAnotherReconcile(t *testing.T) {
	for name, test := range map[string]struct {
		err         error
		asked, want time.Duration
		wantError   bool
	}{
		"waiting":      {err: keep.Waiting("Busy", "busy"), asked: time.Hour, want: time.Second, wantError: false},
		"a short poll": {err: keep.Waiting("Busy", "busy"), asked: time.Millisecond, want: time.Millisecond, wantError: false},
		"terminal":     {err: reconcile.TerminalError(errTimeout), want: time.Second, wantError: false},
		"retried":      {err: errTimeout, want: 0, wantError: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, site := newSite()
				var got reconcile.Result
				var err error

				for i := range 5 { // so many new messages that the last one has to wait
					got, err = report(t.Context(), t, c, site, reconcile.Result{RequeueAfter: test.asked}, fmt.Errorf("%d: %w", i, test.err))
				}
				expect.Equal(t, "RequeueAfter", got.RequeueAfter, test.want)
				expect.Equal(t, fmt.Sprintf("an error is returned (%v)", err), err != nil, test.wantError)

				must(t, onlyError(report(t.Context(), t, c, site, reconcile.Result{}, keep.Waiting("New", "new"))))
				storedConditions(t, c, site)
				wantMessage(t, site, "new") // another reason does not wait
			})
		})
	}
}

func TestRejectedStatusIsExplainedBesideTheErrorOfTheWork(t *testing.T) {
	withRig(t, "a required field", func(r *rig) {
		r.fail("status Site blog", apierrors.NewInvalid(schema.GroupKind{}, "", field.ErrorList{field.Required(field.NewPath("status.a"), "")}))
		err := r.status(func(context.Context) error { return errUnavailable })
		r.wantUnavailable(err)
		wantError(r.t, err, "give it omitempty")
	})
}

func TestObjectThatIsGoneNeedsNoStatus(t *testing.T) {
	for name, test := range map[string]struct {
		work         func(r *rig)
		wantRequests []string
	}{
		"removed by others": {
			work:         func(r *rig) { r.edit(&Site{ObjectMeta: named("blog")}, dropFinalizers) },
			wantRequests: []string{"status", "live get"},
		},
		"written, and then removed by others": {
			work: func(r *rig) {
				r.edit(r.site, `{"metadata":{"labels":{"a":"b"}}}`)
				r.edit(&Site{ObjectMeta: named("blog")}, dropFinalizers)
			},
			wantRequests: []string{"get", "live get"},
		},
		"removed by its own clean-up": {
			work: func(r *rig) {
				r.must(onlyError(keep.Finalizer(r.ctx, r, r.site, "example.com/children", func() error { return nil })))
			},
			wantRequests: []string{"patch"},
		},
	} {
		withRig(t, name, func(r *rig) {
			r.deleteSite()

			r.must(r.status(func(context.Context) error {
				test.work(r)
				return nil
			}))

			expect.Equal(r.t, "requests", r.sent, test.wantRequests)
		})
	}
}

func TestNoteIsSavedWholeOrNotAtAll(t *testing.T) {
	withRig(t, "an older CRD", func(r *rig) {
		r.admit = func(obj client.Object) { obj.(*Site).Status = SiteStatus{ObservedGeneration: 1} }
		r.site.Status = SiteStatus{ObservedGeneration: 1, Available: 1}
		err := keep.SaveStatus(r.ctx, r, r.site)
		r.wantReason(err, "Refused")
		wantError(r.t, err, "dropped status.available")
		r.wantUnchanged(r.site)
		if !reflect.DeepEqual(r.site.Status, SiteStatus{}) {
			r.t.Errorf("the object still has %+v", r.site.Status)
		}
		record := keep.External[int]{Condition: "Created", CreateWait: time.Hour, Find: func() (*int, error) { return nil, nil }}
		wantError(r.t, onlyError(record.Ensure(r.ctx, r, r.site, func() error { return errTimeout })), "dropped the condition Created")
	})
	withRig(t, "a wrapper drops the dry run", func(r *rig) {
		r.admit = func(obj client.Object) { r.must(r.Client.Status().Update(r.ctx, obj)) }
		r.site.Status.Available = 1
		r.must(keep.SaveStatus(r.ctx, r, r.site))
	})
	withRig(t, "unstructured", func(r *rig) {
		site := objectOf(r.t, `"apiVersion":"example.com/v1","kind":"Site","metadata":{"namespace":"default","name":"blog"}`)
		wantError(r.t, keep.SaveStatus(r.ctx, r, site), "read with the client")
		r.load(site)
		for _, want := range []int{3, 0} {
			site.Object["status"] = map[string]int{"available": want}
			if want == 0 {
				delete(site.Object, "status")
			}
			r.must(keep.SaveStatus(r.ctx, r, site))
			if got := r.load(r.site).(*Site).Status.Available; got != want {
				r.t.Errorf("stored is %d, want %d", got, want)
			}
		}
		site.Object["status"] = func() {}
		wantError(r.t, keep.SaveStatus(r.ctx, r, site), "encode the status")
	})
}

// panicInStatus calls do in a work that then panics, and checks that the caller gets the panic.
func (r *rig) panicInStatus(ctx context.Context, do func()) {
	defer func() {
		got := recover()
		if got != "bug" {
			r.t.Errorf("got the panic %v, want bug", got)
		}
	}()
	_, err := keep.Status(ctx, r, r.site, func(context.Context, *Site) (reconcile.Result, error) {
		do()
		panic("bug")
	})
	r.must(err)
}

func TestPanicIsReportedInTheStoredStatus(t *testing.T) {
	withRig(t, "a half computed status", func(r *rig) {
		r.panicInStatus(r.t.Context(), func() { r.site.Status.Available = 3 })
		stored := &Site{ObjectMeta: named("blog")}

		r.load(stored)

		if stored.Status.Available != 0 || !meta.IsStatusConditionFalse(stored.Status.Conditions, "Ready") {
			r.t.Errorf("got %+v, want the old status, and not Ready", stored.Status)
		}
	})
	withRig(t, "not for a newer spec", func(r *rig) {
		r.site.Generation--

		r.panicInStatus(r.ctx, func() {})

		r.wantUnchanged(r.site)
	})

	for _, answer := range []error{nil, errUnavailable, apierrors.NewNotFound(schema.GroupResource{}, "blog")} {
		withRig(t, fmt.Sprint("the log after ", answer), func(r *rig) {
			r.freezeCache()

			r.panicInStatus(r.ctx, func() { r.fail("live get Site blog", answer) })

			expect.Equal(r.t, "the failed report is logged", strings.Contains(r.logged, "Could not report"), answer == errUnavailable)
		})
	}
	withRig(t, "not during a stop", func(r *rig) {
		ctx, stop := context.WithCancel(r.t.Context())
		defer stop()

		r.panicInStatus(ctx, stop)

		r.wantUnchanged(r.site)
	})
	withRig(t, "not in a new object of that name", func(r *rig) {
		old, next := &Site{ObjectMeta: named("blog")}, &Site{ObjectMeta: named("blog")}

		r.panicInStatus(r.t.Context(), func() {
			r.edit(old, dropFinalizers)
			r.remove(old)
			r.put(next)
		})

		r.wantUnchanged(next)
	})
}
