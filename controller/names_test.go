// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"net/http"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/config"
)

// fakeManager only stores the runnables that are added to it.
type fakeManager struct {
	manager.Manager
	client  *http.Client
	config  config.Controller
	added   []manager.Runnable
	refuses error
}

func (m *fakeManager) GetHTTPClient() *http.Client             { return m.client }
func (m *fakeManager) GetControllerOptions() config.Controller { return m.config }
func (m *fakeManager) GetLogger() logr.Logger                  { return logr.Discard() }

func (m *fakeManager) Add(r manager.Runnable) error {
	if m.refuses != nil {
		return m.refuses
	}
	m.added = append(m.added, r)
	return nil
}

// wrapper is a manager wrapped by a user.
type wrapper struct{ manager.Manager }

var nop = reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) { return reconcile.Result{}, nil })

// TestNames checks that names are unique in a manager, not in the process, and
// that a stopped controller releases its name.
func TestNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		yes := true
		one, two := &fakeManager{client: &http.Client{}}, &fakeManager{client: &http.Client{}}
		first, err := New("c", one, Options{Reconciler: nop})
		if err != nil {
			t.Fatal(err)
		}
		for name, m := range map[string]manager.Manager{"the same manager": one, "a wrapper around it": wrapper{one}} {
			if _, err := New("c", m, Options{Reconciler: nop}); err == nil {
				t.Errorf("%s takes the name twice", name)
			}
		}
		for name, err := range map[string]error{
			"another name":    errOf(New("d", one, Options{Reconciler: nop})),
			"another manager": errOf(New("c", two, Options{Reconciler: nop})),
			"the switch":      errOf(New("c", one, Options{Reconciler: nop, SkipNameValidation: &yes})),
			"unmanaged":       errOf(NewUnmanaged("c", Options{Reconciler: nop})),
		} {
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		end := begin(t, first)
		if err := end(); err != nil {
			t.Fatal(err)
		}
		second, err := New("c", one, Options{Reconciler: nop})
		if err != nil {
			t.Errorf("the name of a stopped controller is not free: %v", err)
		}
		if err := first.Start(t.Context()); err == nil {
			t.Error("a stopped controller starts again although its name is taken")
		}
		end = begin(t, second)
		if err := end(); err != nil {
			t.Fatal(err)
		}
		if err := begin(t, first)(); err != nil {
			t.Errorf("it does not start again although its name is free: %v", err)
		}
	})
}

func errOf(_ Controller, err error) error { return err }

// TestSkipNameValidationOfManager sets SkipNameValidation in the manager's
// options.
func TestSkipNameValidationOfManager(t *testing.T) {
	yes := true
	m := &fakeManager{client: &http.Client{}, config: config.Controller{SkipNameValidation: &yes}}
	for range 2 {
		if _, err := New("c", m, Options{Reconciler: nop}); err != nil {
			t.Error(err)
		}
	}
	if len(m.added) != 2 {
		t.Errorf("the manager got %d runnables, want 2", len(m.added))
	}
}

// TestNameReleasedWhenAddFails checks that the name is available again if the
// manager rejects the controller.
func TestNameReleasedWhenAddFails(t *testing.T) {
	m := &fakeManager{client: &http.Client{}, refuses: errors.New("stopped")}
	if _, err := New("c", m, Options{Reconciler: nop}); !errors.Is(err, m.refuses) {
		t.Errorf("New returned %v, want the manager's error", err)
	}
	m.refuses = nil
	if _, err := New("c", m, Options{Reconciler: nop}); err != nil {
		t.Error(err)
	}
}

// TestNamesOfCollectedManager checks that the names of an unused manager are
// removed by the garbage collector.
func TestNamesOfCollectedManager(t *testing.T) {
	if _, err := New("c", &fakeManager{client: &http.Client{Timeout: time.Second}}, Options{Reconciler: nop}); err != nil {
		t.Fatal(err)
	}
	before := knownManagers()
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
		runtime.GC() // cleanups run in a goroutine of the runtime
		if knownManagers() < before {
			return
		}
	}
	t.Errorf("%d managers are known, and none is forgotten", knownManagers())
}

func knownManagers() int {
	usedNames.Lock()
	defer usedNames.Unlock()
	return len(usedNames.byManager)
}

// TestDefaults checks that the controller's options take precedence over the
// manager's, and those over the built-in defaults.
func TestDefaults(t *testing.T) {
	yes, no := true, false
	given := config.Controller{
		MaxConcurrentReconciles: 7, CacheSyncTimeout: time.Hour, RecoverPanic: &no, NeedLeaderElection: &no,
		EnableWarmup: &yes, UsePriorityQueue: &no, ReconciliationTimeout: time.Minute,
	}
	o := Options{Reconciler: nop}
	o.DefaultFromConfig(given)
	if err := o.complete("c"); err != nil {
		t.Fatal(err)
	}
	if o.MaxConcurrentReconciles != 7 || o.CacheSyncTimeout != time.Hour || *o.RecoverPanic || *o.NeedLeaderElection || !*o.EnableWarmup || *o.UsePriorityQueue || o.ReconciliationTimeout != time.Minute {
		t.Errorf("the manager's settings do not count: %+v", o)
	}
	o = Options{Reconciler: nop, MaxConcurrentReconciles: 2, CacheSyncTimeout: time.Second, RecoverPanic: &yes, NeedLeaderElection: &yes, EnableWarmup: &no, UsePriorityQueue: &yes, ReconciliationTimeout: -1}
	o.DefaultFromConfig(given)
	if o.MaxConcurrentReconciles != 2 || o.CacheSyncTimeout != time.Second || !*o.RecoverPanic || !*o.NeedLeaderElection || *o.EnableWarmup || !*o.UsePriorityQueue || o.ReconciliationTimeout != -1 {
		t.Errorf("the controller's settings do not come first: %+v", o)
	}
	o = Options{Reconciler: nop}
	o.DefaultFromConfig(config.Controller{})
	if err := o.complete("c"); err != nil {
		t.Fatal(err)
	}
	if o.MaxConcurrentReconciles != 1 || o.CacheSyncTimeout != 2*time.Minute || !*o.RecoverPanic || !*o.NeedLeaderElection || *o.EnableWarmup || !*o.UsePriorityQueue || o.ReconciliationTimeout != 0 {
		t.Errorf("the defaults are %+v", o)
	}
	for i, want := range []time.Duration{5, 10, 20} {
		if d := o.RateLimiter.When(request("p")); d != want*time.Millisecond {
			t.Errorf("the delay after %d failures is %s, want %dms", i, d, want)
		}
	}
}

func TestWhenNamesAreChecked(t *testing.T) {
	for httpClient, checked := range map[*http.Client]bool{nil: false, http.DefaultClient: false, {}: true} {
		m := &fakeManager{client: httpClient, config: config.Controller{SkipNameValidation: new(true)}}
		o := Options{Reconciler: nop, SkipNameValidation: new(false)}
		must(t, errOf(New("c", m, o)))
		_, err := New("c", m, o)
		if (err != nil) != checked {
			t.Errorf("with the client %v, the second controller got %v", httpClient, err)
		}
	}
}

func TestEachFailedRunReleasesTheName(t *testing.T) {
	m := &fakeManager{client: &http.Client{}, config: config.Controller{EnableWarmup: new(true)}}
	c := managed(t, m, nop)
	must(t, c.Watch(source.Func(func(context.Context, queue) error { return errTeapot })))
	for i, run := range []func(context.Context) error{c.Warmup, c.Warmup, c.Start, c.Start} {
		err := run(t.Context())
		release, taken := claimName(m, c.name)
		if !errors.Is(err, errTeapot) || taken != nil {
			t.Fatalf("run %d ended with %v, and a claim of its name with %v", i, err, taken)
		}
		release()
	}
}
