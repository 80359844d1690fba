// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// This package is deprecated, and forwards to package recovery. These tests check only the
// forwarding. The behaviour itself is tested there.

package fault

import (
	"errors"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/internal/expect"
)

const testKey = "default/web"

// panickingLimiter is a rate limiter whose methods all panic.
type panickingLimiter struct{}

func (panickingLimiter) When(string) time.Duration { panic("boom") }
func (panickingLimiter) Forget(string)             { panic("boom") }
func (panickingLimiter) NumRequeues(string) int    { panic("boom") }

// A Keeper logs each fault with its key, whether the fault is passed to Note or recovered by a
// Limiter.
func TestCallsReachRecovery(t *testing.T) {
	limiterWith := func(k *Keeper) Limiter[string] { return Limiter[string]{panickingLimiter{}, k} }
	faults := map[string]func(*Keeper){
		"Note": func(k *Keeper) {
			ctx := IntoContext(t.Context(), k)
			FromContext(ctx).Note(Predicate, testKey, errors.New("boom"))
		},
		"When":        func(k *Keeper) { limiterWith(k).When(testKey) },
		"Forget":      func(k *Keeper) { limiterWith(k).Forget(testKey) },
		"NumRequeues": func(k *Keeper) { limiterWith(k).NumRequeues(testKey) },
	}
	for name, causeFault := range faults {
		t.Run(name, func(t *testing.T) {
			var lines []string
			logger := funcr.New(func(_, line string) { lines = append(lines, line) }, funcr.Options{})

			causeFault(NewKeeper(name, logger))

			if len(lines) != 1 {
				t.Fatalf("logged %q, want one line", lines)
			}
			expect.Contains(t, "log line", lines[0], testKey)
		})
		t.Run(name+" does not panic with a nil Keeper", func(*testing.T) { causeFault(nil) })
	}
}

func TestLimiterWaitsASecondAfterAPanic(t *testing.T) {
	limiter := Limiter[string]{Of: panickingLimiter{}}

	delay := limiter.When(testKey)

	expect.Equal(t, "delay", delay, time.Second)
}

func TestLimiterCountsRequeues(t *testing.T) {
	limiter := Limiter[string]{Of: workqueue.DefaultTypedItemBasedRateLimiter[string]()}

	limiter.When(testKey)

	expect.Equal(t, "requeues", limiter.NumRequeues(testKey), 1)
}
