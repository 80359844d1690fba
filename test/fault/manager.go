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

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/controller/history"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/webhook"
)

type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// An observedManager wraps the manager that is passed to a scenario's Setup. Explore uses it to
// find out whether the controllers are idle, and to trigger their scheduled reconciles early
// instead of waiting out a backoff or RequeueAfter.
type observedManager struct {
	manager.Manager
	hasWebhooks atomic.Bool
	webhooks    webhook.Server // the server as Setup sees it
	process     *process
	traffic     *traffic

	mu      sync.Mutex
	queues  map[string][]queue // by the name of the controller
	hinters []extension.Hinter
}

// newManager creates the manager for p, a simulated operator process. Each manager has its own
// debug page, which is where the activity method reads the state of the controllers.
func (r *run) newManager(p *process, config *rest.Config) (*observedManager, error) {
	options := r.scenario.Options
	options.Metrics.BindAddress = "0"
	options.WebhookServer = r.newWebhookServer()
	options.Controller.DebugPage = debugpage.New(func() debugpage.Process { return debugpage.Process{} })

	mgr, err := manager.New(config, options)
	webhooks := forSetup(options.WebhookServer)
	return &observedManager{Manager: mgr, webhooks: webhooks, process: p, traffic: r.traffic, queues: map[string][]queue{}}, err
}

// GetWebhookServer implements manager.Manager. It notes that webhooks are in use, so that started
// waits for them.
func (m *observedManager) GetWebhookServer() webhook.Server {
	m.hasWebhooks.Store(true)
	m.Manager.GetWebhookServer() // adds the server to the manager
	return m.webhooks
}

// Add implements manager.Manager. A controller hands its work queue only to its sources, so to get
// hold of the queue, Add registers keepQueue as an extra source.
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

// hints collects the controllers' warnings about likely mistakes, such as `controller "app" reads
// Secret, but does not watch it`.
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

// keepQueue is a source that sends no events, and only stores the controller's queue.
func (m *observedManager) keepQueue(ctx context.Context, q queue) error {
	if recorder := history.FromContext[reconcile.Request](ctx); recorder != nil {
		name := recorder.State().Name
		m.mu.Lock()
		defer m.mu.Unlock()
		m.queues[name] = append(m.queues[name], q)
	}
	return nil
}

// started reports whether the manager is elected, serves its webhooks and has synced its cache.
func (m *observedManager) started(ctx context.Context) bool {
	select {
	case <-m.Elected():
	default:
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, minQuiet)
	defer cancel()

	if m.hasWebhooks.Load() {
		checkStarted := m.GetWebhookServer().StartedChecker()
		if err := checkStarted(nil); err != nil {
			return false
		}
	}
	return m.GetCache().WaitForCacheSync(ctx)
}

// An activity is a snapshot of what the controllers are doing. Fields that do not apply are empty.
type activity struct {
	busy     string // what is under way, apart from polls that change nothing
	failing  string // the error of a reconcile that will be retried
	terminal string // the error of a reconcile that will not be retried
	panicked string // the error of a reconcile that has panicked

	planned []plannedRun // the scheduled reconciles
	known   []plannedRun // all objects that have been reconciled, as if they were due now

	started  []string // the names of the controllers that have workers
	starting []string // the names of those that are still waiting for their sources
}

// A plannedRun is a reconcile that is scheduled for later, after an error or a RequeueAfter.
type plannedRun struct {
	controller, object string
	due                time.Time
}

func (p plannedRun) request() reconcile.Request {
	namespace, name, isNamespaced := strings.Cut(p.object, "/")
	if !isNamespaced {
		namespace, name = "", p.object
	}
	return reconcile.Request{NamespacedName: types.NamespacedName{Namespace: namespace, Name: name}}
}

// activity reads the state of the controllers from the debug page. lastChange is when any object
// last changed, which is needed to tell reconciles that merely poll from those that react to a
// change.
func (m *observedManager) activity(lastChange time.Time) (a activity, err error) {
	response := httptest.NewRecorder()
	m.GetControllerOptions().DebugPage.ServeHTTP(response, httptest.NewRequest(http.MethodGet, debugpage.Path+"?format=json", nil))
	var page debugpage.Overview
	if err := json.Unmarshal(response.Body.Bytes(), &page); err != nil {
		return a, fmt.Errorf("read the state of the controllers: %w", err)
	}

	for _, c := range page.Controllers {
		a.add(c, lastChange)
		if c.Workers > 0 {
			a.started = append(a.started, c.Name)
		} else {
			a.starting = append(a.starting, c.Name)
		}
	}
	return a, nil
}

// add merges the state of one controller into a.
func (a *activity) add(c debugpage.Controller, lastChange time.Time) {
	queuedPolls := 0
	for _, o := range c.Objects {
		last := lastRun(o)
		due := nextRun(o, last)
		isScheduled := !due.IsZero()
		a.addErrors(o, isScheduled)

		a.known = append(a.known, plannedRun{c.Name, o.Name, time.Now()})
		if isScheduled {
			a.planned = append(a.planned, plannedRun{c.Name, o.Name, due})
		}

		// Decide whether the object keeps the controller busy. It is merely polling if its last reconcile
		// repeated the one before, and nothing has changed since. Polls must not count as work, because
		// slow ones can occupy all workers forever, and the controller would never seem idle. So a
		// running poll counts only once it has taken twice as long as last time, and a queued poll
		// doesn't count at all.
		isPolling := isScheduled && last.Count > 1 && last.Last.After(lastChange)
		isRunning := !o.RunningSince.IsZero()
		isOverlong := time.Since(o.RunningSince) > 2*last.Took.Duration
		if isRunning && (!isPolling || isOverlong) {
			a.busy = fmt.Sprintf("controller %s is reconciling %s", c.Name, o.Name)
		}
		if !isRunning && isPolling && due.Before(time.Now()) {
			queuedPolls++
		}
	}

	queued := 0
	for _, n := range c.Ready {
		queued += n
	}
	if queued > queuedPolls && a.busy == "" {
		a.busy = fmt.Sprintf("controller %s has objects in its queue", c.Name)
	}
}

// addErrors records the error from the latest reconcile of o, and any panic in its earlier
// reconciles too. isScheduled tells whether another reconcile is scheduled.
func (a *activity) addErrors(o debugpage.Object, isScheduled bool) {
	for _, run := range o.Runs {
		if run.Result == "panic" {
			a.panicked = run.Error
		}
	}

	last := lastRun(o)
	switch {
	case last.Result == controller.Terminal.Name:
		// A terminal error is never retried, so any scheduled reconcile comes from a timer.
		a.terminal = last.Error
	case last.Error != "" && isScheduled:
		a.failing = last.Error
	}
}

// lastRun returns the latest reconcile of o, or the zero Run if there is none.
func lastRun(o debugpage.Object) debugpage.Run {
	if len(o.Runs) == 0 {
		return debugpage.Run{}
	}
	return o.Runs[len(o.Runs)-1]
}

// nextRun returns when o will next be reconciled, or the zero time if no reconcile is scheduled.
// The debug page knows that time only for the default queue, and only while o is not being
// reconciled. In other cases, nextRun estimates it from the result of the last reconcile.
func nextRun(o debugpage.Object, last debugpage.Run) time.Time {
	if !o.NextRun.IsZero() {
		return o.NextRun
	}

	if delay, err := time.ParseDuration(strings.TrimPrefix(last.Result, "requeue after ")); err == nil {
		return last.Last.Add(last.Took.Duration + delay)
	}
	if slices.Contains([]string{"error", "conflict", "throttled", "requeue"}, last.Result) {
		// The backoff is unknown. Return a time far in the future, so that settle triggers the retry
		// itself instead of waiting for it.
		return last.Last.Add(time.Hour)
	}
	return time.Time{}
}

// enqueueEarly skips long waits, by immediately queuing the planned reconciles that aren't due
// until after the given time.
func (m *observedManager) enqueueEarly(planned []plannedRun, after time.Time) {
	var distant []plannedRun
	for _, p := range planned {
		if p.due.After(after) {
			distant = append(distant, p)
		}
	}
	m.enqueueAll(distant)
}

// enqueueAll immediately queues the planned reconciles, regardless of when they are due. This is
// fair to the controllers, because they must expect a reconcile at any moment.
func (m *observedManager) enqueueAll(planned []plannedRun) {
	if m == nil { // the process is still starting, so nothing is planned
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range planned {
		for _, q := range m.queues[p.controller] {
			q.Add(p.request())
		}
	}
}

// hasQueuedRequests reports whether any controller has a request that is waiting for a worker.
func (m *observedManager) hasQueuedRequests() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, queues := range m.queues {
		if slices.ContainsFunc(queues, func(q queue) bool { return q.Len() > 0 }) {
			return true
		}
	}
	return false
}
