// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"testing"
	"testing/synctest"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// errorList is a typical collection of errors. Its methods panic for a nil pointer.
type errorList struct{ errs []error }

func (l *errorList) Error() string   { return fmt.Sprint(l.errs) }
func (l *errorList) Errors() []error { return l.errs }

// nilSafeError works as a nil pointer.
type nilSafeError struct{}

func (*nilSafeError) Error() string { return "not ready" }

// An error that is or wraps a nil pointer is retried like any other.
func TestNilPointerAsErrorIsRetried(t *testing.T) {
	var nilList *errorList
	var nilStatus *apierrors.StatusError
	cases := map[string]struct {
		err     error
		wantLog string
	}{
		"own type":              {err: nilList, wantLog: "nil *controller.errorList"},
		"StatusError":           {err: nilStatus, wantLog: "nil *errors.StatusError"},
		"url.Error":             {err: (*url.Error)(nil), wantLog: "nil *url.Error"},
		"wrapped own type":      {err: fmt.Errorf("sync: %w", nilList), wantLog: "sync: <nil>"},
		"wrapped StatusError":   {err: fmt.Errorf("sync: %w", nilStatus), wantLog: "sync: <nil>"},
		"a type that takes nil": {err: (*nilSafeError)(nil), wantLog: "not ready"},
	}
	for name, tc := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			got, logged := reconcileAfterOneFailure(t, returning(reconcile.Result{}, tc.err))

			expect.Equal(t, "effects", got, retriedWithBackoff("error"))
			expect.Contains(t, "log", logged, tc.wantLog)
		})
	}
}

// The Error method of a joined nil pointer panics. The controller leaves that call to its logger,
// which may cope with it, as zap does.
func TestJoinedNilPointerIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		joinedErr := errors.Join((*errorList)(nil))
		withoutLog := func(o *Options) {
			o.LogConstructor = func(*reconcile.Request) logr.Logger { return logr.Discard() }
		}
		c := startController(t, uniqueName("joined"), returning(reconcile.Result{}, joinedErr), withoutLog)
		c.history.RecordAll()

		c.queue.Add(request("p"))
		synctest.Wait()

		expect.Equal(t, "failures in the rate limiter", c.queue.NumRequeues(request("p")), 1)
	})
}

// A tracer reads the text of the error, and nothing would recover from its panic.
func TestTraceGetsNoNilPointer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var traced string
		withTrace := func(o *Options) {
			o.Trace = func(ctx context.Context, _ reconcile.Request) (context.Context, func(reconcile.Result, error)) {
				return ctx, func(_ reconcile.Result, err error) { traced = err.Error() }
			}
		}
		c := startController(t, uniqueName("traced"), returning(reconcile.Result{}, (*errorList)(nil)), withTrace)

		c.queue.Add(request("p"))
		synctest.Wait()

		expect.Contains(t, "traced error", traced, "nil *controller.errorList")
	})
}
