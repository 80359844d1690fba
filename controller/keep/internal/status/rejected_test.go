// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/internal/unfinished"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// withStatusWriteHook returns a client that calls hook before each status write. An error from hook
// fails the write.
func withStatusWriteHook(base client.WithWatch, hook func(context.Context) error) client.Client {
	return interceptor.NewClient(base, interceptor.Funcs{SubResourcePatch: func(
		ctx context.Context, c client.Client, _ string, obj client.Object, patch client.Patch,
		_ ...client.SubResourcePatchOption,
	) error {
		if err := hook(ctx); err != nil {
			return err
		}
		return c.Status().Patch(ctx, obj, patch)
	}})
}

// The server rejects an invalid status on every retry, which would leave a failing object Ready
// forever. If the content may be the cause, Status sends a further write that changes just the
// conditions. TestRejectedStatusEndsReady covers this with a real API server.
func TestFailedWriteOfAReadyObject(t *testing.T) {
	cause := field.Invalid(field.NewPath("status"), 1, "")
	invalidErr := apierrors.NewInvalid(schema.GroupKind{}, "blog", field.ErrorList{cause})
	conflictErr := apierrors.NewConflict(schema.GroupResource{}, "blog", keeptest.ErrUnavailable)
	tooLargeErr := apierrors.NewRequestEntityTooLargeError("limit is 3145728")
	etcdErr := apierrors.NewInternalError(errors.New("etcdserver: request is too large"))
	leaderChangedErr := apierrors.NewInternalError(errors.New("etcdserver: leader changed"))
	noEtcdErr := apierrors.NewInternalError(errors.New("rpc error: code = Unavailable desc = connection refused"))
	quotingErr := apierrors.NewInvalid(schema.GroupKind{Kind: "Site"}, "a", field.ErrorList{
		field.Invalid(field.NewPath("status", "phase"), "etcdserver: no leader", "too long"),
	})
	serverTimeoutErr := apierrors.NewServerTimeout(schema.GroupResource{}, "patch", 0)
	badGatewayErr := apierrors.NewGenericServerResponse(502, "patch", schema.GroupResource{}, "", "", 0, true)
	unauthorizedErr := apierrors.NewUnauthorized("expired")
	brokenErr := &url.Error{Op: "Patch", URL: "/status", Err: io.ErrUnexpectedEOF}
	tests := map[string]struct {
		workErr    error
		writeErrs  []error // for the first writes; later ones succeed
		wantWrites int
		wantReady  bool
		wantMetric unfinished.State
	}{
		"the work fails": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{invalidErr},
			wantWrites: 2, wantReady: false, wantMetric: unfinished.Failing,
		},
		"the work waits": {
			workErr: keep.Waiting("Busy", "busy"), writeErrs: []error{invalidErr},
			wantWrites: 2, wantReady: false, wantMetric: unfinished.Failing,
		},
		"the work is stalled": {
			workErr: keep.Stalled("BadSpec", "no"), writeErrs: []error{invalidErr},
			wantWrites: 2, wantReady: false, wantMetric: unfinished.Stalled,
		},
		"the second write is rejected too": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{invalidErr, invalidErr},
			wantWrites: 2, wantReady: true, wantMetric: unfinished.Failing,
		},
		"the work succeeds": {
			workErr: nil, writeErrs: []error{invalidErr},
			wantWrites: 1, wantReady: true, wantMetric: unfinished.Failing,
		},
		"the work has a conflict": {
			workErr: conflictErr, writeErrs: []error{invalidErr},
			wantWrites: 1, wantReady: true, wantMetric: unfinished.Failing,
		},
		"the request is too large": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{tooLargeErr, tooLargeErr},
			wantWrites: 3, wantReady: false, wantMetric: unfinished.Failing,
		},
		"the object is too large for etcd": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{etcdErr, etcdErr},
			wantWrites: 3, wantReady: false, wantMetric: unfinished.Failing,
		},
		"the repeated write has a conflict": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{etcdErr, conflictErr},
			wantWrites: 2, wantReady: true, wantMetric: unfinished.Failing,
		},
		"the write has a conflict": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{conflictErr},
			wantWrites: 1, wantReady: true, wantMetric: unfinished.Failing,
		},
		"the server is busy": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{apierrors.NewTooManyRequests("busy", 5)},
			wantWrites: 1, wantReady: true, wantMetric: unfinished.Failing,
		},
		"etcd changes its leader": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{leaderChangedErr, leaderChangedErr},
			wantWrites: 1, wantReady: true, wantMetric: unfinished.Failing,
		},
		"etcd is unreachable": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{noEtcdErr, noEtcdErr},
			wantWrites: 1, wantReady: true, wantMetric: unfinished.Failing,
		},
		"an invalid value quotes an error of etcd": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{quotingErr},
			wantWrites: 2, wantReady: false, wantMetric: unfinished.Failing,
		},
		"the server times out": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{serverTimeoutErr, serverTimeoutErr},
			wantWrites: 1, wantReady: true, wantMetric: unfinished.Failing,
		},
		"a proxy does not reach the server": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{badGatewayErr, badGatewayErr},
			wantWrites: 1, wantReady: true, wantMetric: unfinished.Failing,
		},
		"the token has just expired": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{unauthorizedErr, unauthorizedErr},
			wantWrites: 1, wantReady: true, wantMetric: unfinished.Failing,
		},
		"the server does not answer": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{context.DeadlineExceeded},
			wantWrites: 1, wantReady: true, wantMetric: unfinished.Failing,
		},
		"the connection breaks": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{brokenErr},
			wantWrites: 1, wantReady: true, wantMetric: unfinished.Failing,
		},
		"the write fails temporarily": {
			workErr: keeptest.ErrUnavailable, writeErrs: []error{keeptest.ErrUnavailable},
			wantWrites: 1, wantReady: true, wantMetric: unfinished.Failing,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			c, site := keeptest.NewSite()
			_, err := keeptest.StatusAfterError(t, c, site, nil) // makes the Site ready
			keeptest.Must(t, err)
			writes := 0
			failing := withStatusWriteHook(c, func(context.Context) error {
				writes++
				if writes <= len(tc.writeErrs) {
					return tc.writeErrs[writes-1]
				}
				return nil
			})
			var note unfinished.Note // through which Status informs the controller's metric
			ctx := context.WithValue(t.Context(), unfinished.Key{}, &note)

			err = keeptest.RunInStatus(ctx, failing, site, func(context.Context) error {
				site.Status.Available = 1
				return tc.workErr
			})

			stored := keeptest.SiteNamed(site.Name)
			keeptest.Reload(t, c, stored)
			expect.ErrorIs(t, "Status", err, tc.writeErrs[0])
			expect.Equal(t, "writes", writes, tc.wantWrites)
			expect.Equal(t, "Ready", meta.IsStatusConditionTrue(stored.Status.Conditions, "Ready"), tc.wantReady)
			expect.Equal(t, "the rejected field", stored.Status.Available, 0)
			expect.Equal(t, "state in the metric", note.Refine(unfinished.Failing), tc.wantMetric)
		})
	}
}

// A single failure is no rejection. Ready=False must not be stored without the fields that the work
// has set with it, because the retry would not set a field that records the transition.
func TestSingleFailedWriteLosesNoField(t *testing.T) {
	c, site := keeptest.NewSite()
	_, err := keeptest.StatusAfterError(t, c, site, nil) // makes the Site ready
	keeptest.Must(t, err)
	internalErr := apierrors.NewInternalError(errors.New("unexpected EOF"))
	writes := 0
	failingOnce := withStatusWriteHook(c, func(context.Context) error {
		writes++
		if writes == 1 {
			return internalErr
		}
		return nil
	})

	err = keeptest.RunInStatus(t.Context(), failingOnce, site, func(context.Context) error {
		site.Status.Available = 1
		return keep.Waiting("Busy", "busy")
	})

	expect.ErrorIs(t, "Status", err, internalErr)
	expect.Equal(t, "conditions", storedConditions(t, c, site), []string{"Ready=False/Busy", "Reconciling=True/Busy"})
	expect.Equal(t, "the field of the work", site.Status.Available, 1)
}

// Gauge is a kind whose status can hold a value that JSON cannot encode.
type Gauge struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Status            struct {
		Conditions []metav1.Condition `json:"conditions,omitempty"`
		Ratio      float64            `json:"ratio"`
	} `json:"status"`
}

func (g *Gauge) DeepCopyObject() runtime.Object {
	c := *g
	g.DeepCopyInto(&c.ObjectMeta)
	c.Status.Conditions = slices.Clone(g.Status.Conditions)
	return &c
}

// A status that never reaches the server must not leave a failing object Ready either.
func TestStatusThatCannotBeEncodedEndsReady(t *testing.T) {
	gauge, scheme := &Gauge{ObjectMeta: keeptest.Named("load")}, runtime.NewScheme()
	scheme.AddKnownTypes(schema.GroupVersion{Group: "example.com", Version: "v1"}, gauge)
	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(gauge).WithStatusSubresource(gauge).Build()
	setRatio := func(ratio float64, workErr error) error {
		keeptest.Reload(t, c, gauge)
		return keeptest.OnlyError(keep.Status(t.Context(), c, gauge, func(context.Context, *Gauge) (reconcile.Result, error) {
			gauge.Status.Ratio = ratio
			return reconcile.Result{}, workErr
		}))
	}
	keeptest.Must(t, setRatio(0.5, nil))

	err := setRatio(math.NaN(), keeptest.ErrTimeout)

	keeptest.WantError(t, err, "encode the status")
	stored := &Gauge{ObjectMeta: keeptest.Named("load")}
	keeptest.Reload(t, c, stored)
	expect.Equal(t, "Ready is False", meta.IsStatusConditionFalse(stored.Status.Conditions, "Ready"), true)
	expect.Equal(t, "ratio", stored.Status.Ratio, 0.5)
}

// Only a retry gets the status written, so the error is never terminal, whatever the work returns.
func TestFailedWriteIsRetried(t *testing.T) {
	c, site := keeptest.NewSite()
	hanging := withStatusWriteHook(c, func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	})
	tests := map[string]struct {
		workErr       error
		wantMentioned bool
	}{
		"success":  {workErr: nil},
		"wait":     {workErr: keep.Waiting("Wait", "wait")},
		"failure":  {workErr: errors.New("failure"), wantMentioned: true},
		"terminal": {workErr: reconcile.TerminalError(errors.New("failure")), wantMentioned: true},
	}
	for name, tc := range tests {
		keeptest.RunInBubble(t, name, func(t *testing.T) {
			_, err := keeptest.StatusAfterError(t, hanging, site, tc.workErr)

			keeptest.WantError(t, err, "write the status: context deadline exceeded")
			expect.Equal(t, "the error is terminal", controller.Terminal.Matches(err), false)
			mentioned := strings.Contains(fmt.Sprint(err), "failure")
			expect.Equal(t, fmt.Sprintf("%q mentions the work's failure", err), mentioned, tc.wantMentioned)
		})
	}
	keeptest.RunInBubble(t, "stopping the controller ends the write", func(t *testing.T) {
		keeptest.Reload(t, c, site)
		ctx, stop := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, stop)

		_, err := keep.Status(ctx, hanging, site, keeptest.WorkReturning(reconcile.Result{}, nil))

		keeptest.WantError(t, err, "write the status: context canceled")
	})
}

// Work that fails early may leave a required field unset. The error has both problems, with advice.
func TestRejectedStatusIsExplainedBesideTheErrorOfTheWork(t *testing.T) {
	f := keeptest.NewFixture(t)
	causes := field.ErrorList{field.Required(field.NewPath("status.a"), "")}
	f.FailRequest("status Site blog", apierrors.NewInvalid(schema.GroupKind{}, "", causes))

	err := f.RunInStatus(func(context.Context) error { return keeptest.ErrUnavailable })

	keeptest.WantUnavailable(t, err)
	keeptest.WantError(t, err, "give it omitempty")
}
