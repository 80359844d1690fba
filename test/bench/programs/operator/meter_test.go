// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// A measured phase ends once each App's last reconcile has succeeded, and no reconcile has run for
// quietPeriod. Here there are two Apps, and each reconcile takes a second.
func TestPhaseEndsWhenTheOperatorIsIdle(t *testing.T) {
	const apps = 2
	type call struct {
		app string
		err error
	}
	tests := map[string]struct {
		reconciles []call
		awaitAfter time.Duration // when awaitPhase is called
		wantEnd    time.Duration
	}{
		"each App once": {
			reconciles: []call{{app: "a"}, {app: "b"}},
			wantEnd:    2*time.Second + quietPeriod,
		},
		"a repeated App counts once": {
			reconciles: []call{{app: "a"}, {app: "a"}, {app: "b"}},
			wantEnd:    3*time.Second + quietPeriod,
		},
		"more work after the last App": {
			reconciles: []call{{app: "a"}, {app: "b"}, {app: "a"}},
			wantEnd:    3*time.Second + quietPeriod,
		},
		"a failure and its retry": {
			reconciles: []call{{app: "a"}, {app: "b"}, {app: "a", err: errors.New("failed")}, {app: "a"}},
			wantEnd:    4*time.Second + quietPeriod,
		},
		"the work is already done": {
			reconciles: []call{{app: "a"}, {app: "b"}},
			awaitAfter: time.Minute,
			wantEnd:    time.Minute,
		},
	}
	for name, test := range tests {
		// The sleeps pass on the fake clock of synctest, so the times are exact.
		synctest.Test(t, func(t *testing.T) {
			var reconcileErr error
			m := newMeter(reconcile.Func(func(context.Context, ctrl.Request) (ctrl.Result, error) {
				time.Sleep(time.Second)
				return ctrl.Result{}, reconcileErr
			}))
			go func() {
				for _, call := range test.reconciles {
					var req ctrl.Request
					req.Name = call.app
					reconcileErr = call.err
					_, _ = m.Reconcile(t.Context(), req) // returns reconcileErr
				}
			}()
			start := time.Now()

			time.Sleep(test.awaitAfter)
			m.awaitPhase(apps)

			if took := time.Since(start); took != test.wantEnd {
				t.Errorf("%s: the phase ended after %s, want %s", name, took, test.wantEnd)
			}
		})
	}
}
