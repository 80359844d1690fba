// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history_test

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/controller/history"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// TestRuns checks what the page says about the runs of a controller: causes,
// writes and results.
func TestRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.page = debugpage.New(func() debugpage.Process { return debugpage.Process{} })
		w.complete(w.widgets("a").Owns(&corev1.ConfigMap{}), func(ctx context.Context, web *unstructured.Unstructured) (reconcile.Result, error) {
			settings := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "app"}}
			err := errors.Join(controllerutil.SetControllerReference(web, settings, w.GetScheme()), client.IgnoreAlreadyExists(w.GetClient().Create(ctx, settings)))
			size, _, _ := unstructured.NestedInt64(web.Object, "spec", "size")
			if err == nil && size == 13 {
				err = errors.New("13 is not allowed")
			}
			return reconcile.Result{RequeueAfter: time.Hour}, err
		})
		stop := w.start()
		for _, size := range []int64{1, 13} {
			time.Sleep(time.Second)
			web := w.Object("widgets", "default", "web")
			set(web, size, "spec", "size")
			w.Put(web)
		}
		time.Sleep(5 * time.Millisecond)
		req := httptest.NewRequest("GET", debugpage.Path+"a/default/web", nil)
		answer := httptest.NewRecorder()
		w.page.ServeHTTP(answer, req)
		got := regexp.MustCompile(` +`).ReplaceAllString(answer.Body.String(), " ")
		for _, want := range []string{
			" start Widget create ConfigMap app requeue after",
			" created ConfigMap app (own write) create ConfigMap app: requeue after",
			" updated Widget: spec create ConfigMap app: requeue after", // the whole spec is new
			"running for",
		} {
			if !strings.Contains(got, want) {
				t.Errorf("the page lacks %q:\n%s", want, answer.Body)
			}
		}
		time.Sleep(220 * time.Millisecond)
		answer = httptest.NewRecorder()
		w.page.ServeHTTP(answer, req)
		got = regexp.MustCompile(` +`).ReplaceAllString(answer.Body.String(), " ")
		for _, want := range []string{"error, next run in", " updated Widget: spec.size create ConfigMap app: error", " retry create ConfigMap app:", "13 is not allowed", "more runs like this one"} {
			if !strings.Contains(got, want) {
				t.Errorf("the page lacks %q:\n%s", want, answer.Body)
			}
		}
		stop()
	})
}

// TestLimits checks that a Recorder keeps a limited number of objects, runs and
// bytes, and the latest ones.
func TestLimits(t *testing.T) {
	r := history.New[string]("limits", logr.Discard(), prometheus.NewCounter(prometheus.CounterOpts{Name: "loops"}))
	r.RecordAll()
	q := priorityqueue.New[string]("").(priorityqueue.Causal[string])
	defer q.ShutDown()
	reconcile := func(key string, i int) {
		q.Add(key)
		taken, _ := q.Take()
		r.End(r.Begin(taken, time.Now()), "error", 0, errors.New(fmt.Sprint(i)+strings.Repeat("long", 3000)+": cause"))
		q.Finish(taken)
	}
	for i := range 2000 {
		reconcile(fmt.Sprint("key-", i), 0)
	}
	for i := range 100 {
		reconcile("last", i)
	}
	state := r.State()
	found := false
	for _, o := range state.Objects {
		if o.Name == "last" {
			found = len(o.Runs) == 20 && strings.HasPrefix(o.Runs[19].Error, "99") && len(o.Runs[19].Error) < 8300 &&
				strings.Contains(o.Runs[19].Error, "were dropped") && strings.HasSuffix(o.Runs[19].Error, ": cause")
		}
	}
	if len(state.Objects) != 500 || !found {
		t.Errorf("%d objects, the last one as expected: %v", len(state.Objects), found)
	}
}

// TestLoopMetric checks that each object in a loop is counted once, and that only
// one line is logged for all of them.
func TestLoopMetric(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loops := prometheus.NewCounter(prometheus.CounterOpts{Name: "loops"})
		var lines int
		r := history.New[string]("metric", logr.New(countingSink{&lines}), loops)
		q := priorityqueue.New[string]("").(priorityqueue.Causal[string])
		defer q.ShutDown()
		for range 3000 { // 30 seconds
			for _, key := range []string{"one", "two"} {
				q.AddWithCause(priorityqueue.AddOpts{}, priorityqueue.Cause{Source: "reconciler", Event: priorityqueue.Requeued}, key)
				taken, _ := q.Take()
				if run := r.Begin(taken, time.Now()); run != nil {
					r.End(run, "requeue after", time.Nanosecond, nil)
				}
				q.Finish(taken)
			}
			time.Sleep(10 * time.Millisecond)
		}
		if n := testutil.ToFloat64(loops); n != 2 || lines != 1 {
			t.Errorf("%v objects are counted and %d lines logged, want 2 and 1", n, lines)
		}
	})
}

// countingSink counts log lines.
type countingSink struct{ lines *int }

func (s countingSink) Init(logr.RuntimeInfo)          {}
func (s countingSink) Enabled(int) bool               { return true }
func (s countingSink) Info(int, string, ...any)       { *s.lines++ }
func (s countingSink) Error(error, string, ...any)    {}
func (s countingSink) WithValues(...any) logr.LogSink { return s }
func (s countingSink) WithName(string) logr.LogSink   { return s }

func show(page *debugpage.Page, path string) string {
	answer := httptest.NewRecorder()
	page.ServeHTTP(answer, httptest.NewRequest("GET", debugpage.Path+path, nil))
	return answer.Body.String()
}

func recordAll() *history.Recorder[int] {
	r := history.New[int]("all", logr.Discard(), prometheus.NewCounter(prometheus.CounterOpts{Name: "loops"}))
	r.RecordAll()
	return r
}

func memory() (m runtime.MemStats) {
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m
}

// TestLongErrors checks that the beginning of an error does not keep all of it
// in memory.
func TestLongErrors(t *testing.T) {
	r, before := recordAll(), memory()
	for i := range 2000 {
		r.End(r.Begin(priorityqueue.Taken[int]{Key: i % 100}, time.Now()), "error", 0, errors.New(fmt.Sprint(i)+strings.Repeat("x", 100_000)))
	}
	if kept := int(memory().HeapAlloc - before.HeapAlloc); kept > 20<<20 {
		t.Errorf("2000 runs keep %d bytes", kept)
	}
	runtime.KeepAlive(r)
}

// TestLongQueue checks that State does not copy the queue.
func TestLongQueue(t *testing.T) {
	r, q := recordAll(), priorityqueue.New[int]("")
	defer q.ShutDown()
	r.SetQueue(q, 1)
	r.End(r.Begin(priorityqueue.Taken[int]{Key: -1}, time.Now()), "success", 0, nil)
	q.AddAfter(-1, time.Hour)
	for i := range 50_000 {
		q.Add(i)
	}
	q.AddWithOpts(priorityqueue.AddOpts{Priority: new(1)}, 7, 8)
	q.Get()
	before := memory()
	state := r.State()
	if used := memory().TotalAlloc - before.TotalAlloc; used > 200_000 {
		t.Errorf("State allocates %d bytes", used)
	}
	if state.Ready[0] != 49_998 || state.Ready[1] != 1 || state.Delayed != 1 || state.Objects[0].NextRun.IsZero() {
		t.Errorf("the state is %+v", state)
	}
}

// TestProblemsStay checks that many healthy objects do not push one that hangs or
// fails off the page.
func TestProblemsStay(t *testing.T) {
	r := recordAll()
	r.Begin(priorityqueue.Taken[int]{Key: -1}, time.Now())
	r.End(r.Begin(priorityqueue.Taken[int]{Key: -2}, time.Now()), "terminal", 0, errors.New("no"))
	for i := range 2000 {
		r.End(r.Begin(priorityqueue.Taken[int]{Key: i}, time.Now()), "success", 0, nil)
	}
	if objects := r.State().Objects; objects[0].Name != "-1" || objects[1].Name != "-2" {
		t.Errorf("the first objects are %+v", objects[:2])
	}
}

// TestUnmanaged checks that a controller without a manager is on the page while
// it runs.
func TestUnmanaged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := controller.NewTypedUnmanaged("free", controller.TypedOptions[string]{Logger: logr.Discard(),
			Reconciler: reconcile.TypedFunc[string](func(context.Context, string) (reconcile.Result, error) { return reconcile.Result{}, nil })})
		if err != nil {
			t.Fatal(err)
		}
		err = c.Watch(source.TypedFunc[string](func(_ context.Context, q workqueue.TypedRateLimitingInterface[string]) error {
			q.Add("key")
			return nil
		}))
		page := debugpage.New(func() debugpage.Process { return debugpage.Process{} })
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- c.Start(ctx) }()
		synctest.Wait()
		if got := show(page, "free/key"); !strings.Contains(got, "source") {
			t.Errorf("the page lacks the run and its cause:\n%s", got)
		}
		stop()
		if err := errors.Join(err, <-ended); err != nil || strings.Contains(show(page, ""), "FREE") {
			t.Errorf("after the stop: %v\n%s", err, show(page, ""))
		}
	})
}
