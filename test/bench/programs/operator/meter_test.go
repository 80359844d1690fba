// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

func TestPhaseEndsWhenTheOperatorIsIdle(t *testing.T) {
	// Each word is a reconcile of a second, for the App of that name. One with "!" fails.
	for name, c := range map[string]struct {
		reconciles  string
		asked, want time.Duration
	}{
		"each once":            {"a b", 0, 2*time.Second + quiet},
		"one twice":            {"a a b", 0, 3*time.Second + quiet},
		"more after the last":  {"a b a", 0, 3*time.Second + quiet},
		"a failure":            {"a b a! a", 0, 4*time.Second + quiet},
		"asked after the work": {"a b", time.Minute, time.Minute},
	} {
		// The sleeps stand for work. They pass on the fake clock of synctest, so the times are exact.
		synctest.Test(t, func(t *testing.T) {
			var err error
			m := newMeter(reconcile.Func(func(context.Context, ctrl.Request) (ctrl.Result, error) {
				time.Sleep(time.Second)
				return ctrl.Result{}, err
			}))
			go func() {
				for word := range strings.FieldsSeq(c.reconciles) {
					var req ctrl.Request
					var fails bool
					req.Name, fails = strings.CutSuffix(word, "!")
					if err = nil; fails {
						err = io.EOF
					}
					_, _ = m.Reconcile(t.Context(), req)
				}
			}()
			began := time.Now()
			time.Sleep(c.asked)
			m.awaitPhase(2)
			if took := time.Since(began); took != c.want {
				t.Errorf("%s: the phase ended after %s, want %s", name, took, c.want)
			}
		})
	}
}
