// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/util/workqueue"
)

// panicking is a rate limiter whose methods panic.
type panicking struct{}

func (panicking) When(string) time.Duration { panic("boom") }
func (panicking) Forget(string)             { panic("boom") }
func (panicking) NumRequeues(string) int    { panic("boom") }

// TestCallsReachRecovery checks only that each name leads to package recovery, whose tests check the behaviour.
func TestCallsReachRecovery(t *testing.T) {
	for name, call := range map[string]func(*Keeper){
		"Note":        func(k *Keeper) { FromContext(IntoContext(t.Context(), k)).Note(Predicate, "a/p", errors.New("boom")) },
		"When":        func(k *Keeper) { Limiter[string]{panicking{}, k}.When("a/p") },
		"Forget":      func(k *Keeper) { Limiter[string]{panicking{}, k}.Forget("a/p") },
		"NumRequeues": func(k *Keeper) { Limiter[string]{panicking{}, k}.NumRequeues("a/p") },
	} {
		var lines []string
		call(NewKeeper(name, funcr.New(func(_, args string) { lines = append(lines, args) }, funcr.Options{})))
		if len(lines) != 1 || !strings.Contains(lines[0], "a/p") {
			t.Errorf("%s logged %q, want one line with the key", name, lines)
		}
		call(nil) // a nil Keeper does nothing
	}
	if delay := (Limiter[string]{Of: panicking{}}).When("a/p"); delay != time.Second {
		t.Errorf("the delay after a panic is %s, want 1s", delay)
	}
}

func TestLimiterCountsRequeues(t *testing.T) {
	l := Limiter[string]{Of: workqueue.DefaultTypedItemBasedRateLimiter[string]()}
	l.When("a/p")
	if got := l.NumRequeues("a/p"); got != 1 {
		t.Errorf("%d requeues, want 1", got)
	}
}
