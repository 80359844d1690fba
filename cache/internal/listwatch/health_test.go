// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"
)

func TestWhichErrorsAreRefusals(t *testing.T) {
	table := map[error]bool{errBroken: false, transformError{errBroken}: true}
	for _, code := range []int{399, 400, 401, 403, 404, 405, 408, 409, 410, 429, 499, 500} {
		table[statusError(code)] = !slices.Contains([]int{399, 408, 409, 410, 429, 500}, code)
	}
	for err, want := range table {
		if got := IsRefusal(fmt.Errorf("list: %w", err)); got != want {
			t.Errorf("%v: got %t", err, got)
		}
	}
}

func TestTimeoutErrorNamesEachReasonOnce(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errBroken)
	err := TimeoutError(ctx, widgetKind, nil, context.Canceled, io.EOF)
	if !apierrors.IsTimeout(err) || !errors.Is(err, io.EOF) || !strings.HasSuffix(err.Error(), "Widget: context canceled: broken: EOF") {
		t.Errorf("got %v", err)
	}
}

func TestEachFailureIsLoggedWithItsAdvice(t *testing.T) {
	setup{}.run(t, func(r *rig) {
		for advice, err := range map[string]error{
			"correct the transform": transformError{io.EOF}, "allow list and watch": statusError(403), "cannot list or watch": statusError(405),
			"install the kind": statusError(404), "check the selectors": statusError(400), "check the API server": errBroken,
		} {
			r.reflectorFailed(r.t.Context(), nil, err)
			equal(r, r.logged(advice), 1)
		}
		r.reflectorFailed(r.t.Context(), nil, apierrors.NewResourceExpired("not a failure"))
		equal(r, r.logged("Kind=ConfigMap"), 6)
	})
}

func TestLastingFailureIsLoggedLessAndLessOften(t *testing.T) {
	setup{}.run(t, func(r *rig) {
		for round := range 2 {
			var seconds []int
			for second := range 1200 {
				r.reflectorFailed(r.t.Context(), nil, statusError(403))
				if r.logged("cannot be filled") > 11*round+len(seconds) {
					seconds = append(seconds, second)
				}
				time.Sleep(time.Second)
			}
			equal(r, seconds, []int{0, 2, 6, 14, 30, 62, 126, 254, 510, 810, 1110})
			r.open(resumed)
			advance(time.Second)
		}
		equal(r, r.logged("Hooks.Forbidden"), 1)
	})
}

func TestStopIsNotAFailure(t *testing.T) {
	handler := func(context.Context, *toolscache.Reflector, error) { t.Error("the handler was called") }
	setup{config: Config{WatchErrorHandler: handler}}.run(t, func(r *rig) {
		ctx, cancel := context.WithCancel(r.t.Context())
		cancel()
		r.reflectorFailed(ctx, nil, errorOf(usersSource{r.Source}.list(ctx, metav1.ListOptions{})))
		equal(r, r.Status().Err, nil)
		equal(r, r.logged(""), 0)
	})
}

func TestFailuresThatTheReflectorHidesAreLogged(t *testing.T) {
	for a, want := range map[answer]int{{err: syscall.ECONNREFUSED}: 1, failure(429): 1, failure(500): 0} {
		setup{}.run(t, func(r *rig) {
			r.answer(a)
			equal(r, codeOf(errorOf(r.watch(r.t.Context(), resumed))), cmp.Or(a.code, -1))
			equal(r, r.logged("cannot be filled"), want)
		})
	}
}

func TestWhichEarlierFailuresEndAWaitAtOnce(t *testing.T) {
	type row struct {
		skip      bool
		namespace string
		err       error
		wait      time.Duration
	}
	each(t, map[string]row{
		"forbidden namespace":   {true, "ns", statusError(403), 0},
		"without SkipForbidden": {false, "ns", statusError(403), 2 * time.Minute},
		"all namespaces":        {true, "", statusError(403), 2 * time.Minute},
		"another refusal":       {true, "ns", statusError(400), 2 * time.Minute},
		"transform":             {false, "", transformError{errBroken}, 0},
	}, func(t *testing.T, c row) {
		setup{config: Config{SkipForbidden: c.skip}, scope: Scope{Namespace: c.namespace}}.run(t, func(r *rig) {
			r.reflectorFailed(r.t.Context(), nil, c.err)
			start := time.Now()
			equal(r, errors.Is(r.WaitForList(r.t.Context(), nil, nil), c.err), true)
			equal(r, time.Since(start), c.wait)
		})
	})
}
