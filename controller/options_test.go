// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"fmt"
	"testing"
	"time"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/config"
)

// New rejects invalid options before it adds anything to the manager.
func TestManagerGetsNoInvalidController(t *testing.T) {
	customQueue := func(string, workqueue.TypedRateLimiter[reconcile.Request]) queue { return nil }
	cases := map[string]struct {
		options Options
		wantErr string
	}{
		"no reconciler": {options: Options{}, wantErr: "must specify Reconciler"},
		"FairBy with a custom queue": {
			options: Options{Reconciler: nop, FairBy: ByNamespace, NewQueue: customQueue},
			wantErr: `"invalid": FairBy needs`,
		},
		"retry policy without Matches": {
			options: Options{Reconciler: nop, RetryPolicies: []RetryPolicy{Conflict, {Name: "incomplete"}}},
			wantErr: `RetryPolicies[1] ("incomplete")`,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			mgr := &fakeManager{}

			c, err := New("invalid", mgr, tc.options)

			if c != nil {
				t.Errorf("New returned %v, want no controller", c)
			}
			expect.Contains(t, "error", fmt.Sprint(err), tc.wantErr)
			expect.Equal(t, "runnables added to the manager", len(mgr.added), 0)
		})
	}
}

// DefaultFromConfig copies each boolean setting to the option of the same name. The test compares
// pointers, because two values are not enough to tell five settings apart.
func TestEachSwitchOfTheManagerSetsItsOwn(t *testing.T) {
	defaults := config.Controller{
		SkipNameValidation: new(bool),
		RecoverPanic:       new(bool),
		NeedLeaderElection: new(bool),
		UsePriorityQueue:   new(bool),
		EnableWarmup:       new(bool),
	}
	var options Options

	options.DefaultFromConfig(defaults)

	for name, pointers := range map[string]struct{ got, want *bool }{
		"SkipNameValidation": {got: options.SkipNameValidation, want: defaults.SkipNameValidation},
		"RecoverPanic":       {got: options.RecoverPanic, want: defaults.RecoverPanic},
		"NeedLeaderElection": {got: options.NeedLeaderElection, want: defaults.NeedLeaderElection},
		"UsePriorityQueue":   {got: options.UsePriorityQueue, want: defaults.UsePriorityQueue},
		"EnableWarmup":       {got: options.EnableWarmup, want: defaults.EnableWarmup},
	} {
		if pointers.got != pointers.want {
			t.Errorf("%s is %p, want the manager's %p", name, pointers.got, pointers.want)
		}
	}
}

func TestNegativeOptionsMeanTheDefault(t *testing.T) {
	var logs logLines
	mgr := &fakeManager{config: config.Controller{Logger: logs.logger(0)}}

	c, err := New("c", mgr, Options{Reconciler: nop, CacheSyncTimeout: -1, MaxConcurrentReconciles: -1})

	must(t, err)
	options := c.(*controller[reconcile.Request]).options
	expect.Equal(t, "CacheSyncTimeout", options.CacheSyncTimeout, 2*time.Minute)
	expect.Equal(t, "MaxConcurrentReconciles", options.MaxConcurrentReconciles, 1)
	expectLoggedOnce(t, &logs, "CacheSyncTimeout is negative")
}

// Without a manager or a Logger, a controller falls back to the global logger.
func TestControllerWithoutALoggerDoesNotDiscard(t *testing.T) {
	c, err := NewUnmanaged("c", Options{Reconciler: nop})

	must(t, err)
	if c.GetLogger().GetSink() == nil {
		t.Error("the controller's logger has no sink, want that of package log")
	}
}
