// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/history"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/debugpage"
	"github.com/wherry-dev/wherry/webhook"
)

type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// observedManager is the manager that Setup gets. It tells what its controllers do and plan.
type observedManager struct {
	manager.Manager
	hasWebhooks atomic.Bool
	process     *process
	traffic     *traffic

	mu      sync.Mutex
	queues  map[string][]queue // by the name of the controller
	hinters []extension.Hinter
}

func (r *run) newManager(p *process, config *rest.Config) (*observedManager, error) {
	options := r.scenario.Options
	options.Metrics.BindAddress = "0"
	options.WebhookServer = r.newWebhookServer()
	options.Controller.DebugPage = debugpage.New(func() debugpage.Process { return debugpage.Process{} })
	mgr, err := manager.New(config, options)
	return &observedManager{Manager: mgr, process: p, traffic: r.traffic, queues: map[string][]queue{}}, err
}

// newWebhookServer returns a server for one process, because a server starts only once.
func (x *exploration) newWebhookServer() webhook.Server {
	switch given := x.scenario.Options.WebhookServer.(type) {
	case nil:
		o := &x.env.WebhookInstallOptions
		return webhook.NewServer(webhook.Options{Host: o.LocalServingHost, Port: o.LocalServingPort, CertDir: o.LocalServingCertDir})
	case *webhook.DefaultServer:
		options := given.Options
		if options.WebhookMux != nil {
			options.WebhookMux = http.NewServeMux()
			options.WebhookMux.Handle("/", given.Options.WebhookMux)
		}
		return webhook.NewServer(options)
	default:
		return given
	}
}

// GetWebhookServer implements manager.Manager.
func (m *observedManager) GetWebhookServer() webhook.Server {
	m.hasWebhooks.Store(true)
	return m.Manager.GetWebhookServer()
}

// Add implements manager.Manager. It gives a controller a source that only keeps its queue.
func (m *observedManager) Add(r manager.Runnable) error {
	if h, ok := r.(extension.Hinter); ok {
		m.mu.Lock()
		m.hinters = append(m.hinters, h)
		m.mu.Unlock()
	}
	if c, ok := r.(controller.Controller); ok {
		if err := c.Watch(source.Func(m.keepQueue)); err != nil {
			return err
		}
	}
	return m.Manager.Add(r)
}

// hints returns the advice of the controllers, such as `controller "app" reads Secret, but does not watch it`.
func (m *observedManager) hints() (all []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, controller := range m.hinters {
		for _, hint := range controller.Hints() {
			all = append(all, fmt.Sprint(controller, " ", hint))
		}
	}
	return all
}

func (m *observedManager) keepQueue(ctx context.Context, q queue) error {
	if recorder := history.FromContext[reconcile.Request](ctx); recorder != nil {
		name := recorder.State().Name
		m.mu.Lock()
		defer m.mu.Unlock()
		m.queues[name] = append(m.queues[name], q)
	}
	return nil
}

// started reports whether the manager leads, serves its webhooks and has filled its cache.
func (m *observedManager) started(ctx context.Context) bool {
	select {
	case <-m.Elected():
	default:
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, minQuiet)
	defer cancel()
	return (!m.hasWebhooks.Load() || m.GetWebhookServer().StartedChecker()(nil) == nil) && m.GetCache().WaitForCacheSync(ctx)
}

// activity is what the controllers do at one moment. Each text is empty if it does not apply.
type activity struct {
	busy     string // what is under way, apart from polls that change nothing
	failing  string // the error of a reconcile that will be retried
	terminal string // the error of a reconcile that will not be retried
	panicked string
	planned  []plannedRun
	known    []plannedRun // all objects that have been reconciled, as if they were due now
}

// plannedRun is a reconcile that waits for its time, after an error or a RequeueAfter.
type plannedRun struct {
	controller, object string
	due                time.Time
}

// activity reads the debug page. changed is when an object changed last.
func (m *observedManager) activity(changed time.Time) (a activity, err error) {
	answer := httptest.NewRecorder()
	m.GetControllerOptions().DebugPage.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, debugpage.Path+"?format=json", nil))
	var page debugpage.Overview
	if err := json.Unmarshal(answer.Body.Bytes(), &page); err != nil {
		return a, fmt.Errorf("read the state of the controllers: %w", err)
	}
	for _, c := range page.Controllers {
		a.add(c, changed)
	}
	return a, nil
}

func (a *activity) add(c debugpage.Controller, changed time.Time) {
	queued := 0
	for _, n := range c.Ready {
		queued += n
	}
	for _, o := range c.Objects {
		var last debugpage.Run
		for _, last = range o.Runs {
			if last.Result == "panic" {
				a.panicked = last.Error
			}
		}
		if last.Result == controller.Terminal.Name {
			a.terminal = last.Error
		}
		a.known = append(a.known, plannedRun{c.Name, o.Name, time.Now()})
		due := nextRun(o, last)
		if !due.IsZero() {
			a.planned = append(a.planned, plannedRun{c.Name, o.Name, due})
			if last.Error != "" && last.Result != controller.Terminal.Name { // after a terminal error, the next run is a timer and no retry
				a.failing = last.Error
			}
		}
		// Slow polls of several objects can keep all workers busy for ever.
		polls := !due.IsZero() && last.Count > 1 && last.Last.After(changed)
		switch running := !o.RunningSince.IsZero(); {
		case running && (!polls || time.Since(o.RunningSince) > 2*last.Took.Duration):
			a.busy = fmt.Sprintf("controller %s is reconciling %s", c.Name, o.Name)
		case !running && polls && due.Before(time.Now()):
			queued--
		}
	}
	if queued > 0 && a.busy == "" {
		a.busy = fmt.Sprintf("controller %s has objects in its queue", c.Name)
	}
}

// nextRun returns when an object is reconciled again, or zero. Only the default queue says so itself, and only between runs.
func nextRun(o debugpage.Object, last debugpage.Run) time.Time {
	if !o.NextRun.IsZero() {
		return o.NextRun
	}
	if delay, err := time.ParseDuration(strings.TrimPrefix(last.Result, "requeue after ")); err == nil {
		return last.Last.Add(last.Took.Duration + delay)
	}
	if slices.Contains([]string{"error", "conflict", "throttled", "requeue"}, last.Result) {
		return last.Last.Add(time.Hour) // unknown, so it is not waited for but brought forward
	}
	return time.Time{}
}

// hurry starts the planned runs that are due after a time. A controller must expect a reconcile at any moment.
func (m *observedManager) hurry(planned []plannedRun, after time.Time) {
	if len(planned) == 0 { // m is nil while a process starts
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range planned {
		var key reconcile.Request
		var namespaced bool
		if key.Namespace, key.Name, namespaced = strings.Cut(p.object, "/"); !namespaced {
			key.Namespace, key.Name = "", p.object
		}
		for _, q := range m.queues[p.controller] {
			if p.due.After(after) {
				q.Add(key)
			}
		}
	}
}
