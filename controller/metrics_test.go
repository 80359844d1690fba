// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/controller/recovery"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/manager/metrics"
)

var update = flag.Bool("update", false, "update testdata; a changed line breaks the dashboards of users")

// TestMetricsGolden compares the name, type, labels and buckets of every metric
// with testdata, because dashboards and alerts depend on them.
func TestMetricsGolden(t *testing.T) {
	const name = "golden"
	m := newControllerMetrics(name)
	m.timeouts.Inc()
	m.result(resultConflict).Inc()
	m.duration.Observe(1)
	q := priorityqueue.New[reconcile.Request](name)
	low := -100
	q.AddWithOpts(priorityqueue.AddOpts{Priority: &low}, request("low"))
	q.Add(request("p"))
	q.AddRateLimited(request("q"))
	key, _ := q.Get()
	q.Done(key)
	defer q.ShutDown()
	recovery.NewRecorder(name, logr.Discard()).Record(recovery.Predicate, "p", errors.New("boom"))

	families, err := metrics.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	for _, f := range families {
		for _, series := range f.GetMetric() {
			labels := map[string]string{}
			for _, l := range series.GetLabel() {
				labels[l.GetName()] = l.GetValue()
			}
			if labels["controller"] != name {
				continue
			}
			line := fmt.Sprintf("%s %s {%s}", f.GetName(), strings.ToLower(f.GetType().String()), pairs(labels))
			if h := series.GetHistogram(); h != nil {
				line += " buckets"
				for _, b := range h.GetBucket() {
					line += fmt.Sprintf(" %.4g", b.GetUpperBound())
				}
				line += fmt.Sprintf("; native, schema %d", h.GetSchema())
			}
			got.WriteString(line + "\n")
		}
	}
	const file = "testdata/metrics.txt"
	if *update {
		if err := os.WriteFile(file, []byte(got.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got.String() != string(want) {
		t.Errorf("the metrics are\n%s\nwant\n%s", got.String(), want)
	}
}

// pairs formats labels in the order of their names.
func pairs(labels map[string]string) string {
	var all []string
	for _, l := range slices.Sorted(maps.Keys(labels)) {
		all = append(all, l+"="+labels[l])
	}
	return strings.Join(all, ",")
}

// TestMetricsStartAtZero checks that all counters exist before the first event.
func TestMetricsStartAtZero(t *testing.T) {
	newControllerMetrics("zero")
	results := gather(t, "controller_runtime_reconcile_total", "zero", "result")
	slices.Sort(results)
	if want := []string{"error", "requeue", "requeue_after", "success"}; !slices.Equal(results, want) {
		t.Errorf("the results at start are %q, want %q", results, want)
	}
	for _, name := range []string{"reconcile_errors_total", "terminal_reconcile_errors_total", "reconcile_panics_total", "reconcile_timeouts_total"} {
		if len(gather(t, "controller_runtime_"+name, "zero", "controller")) != 1 {
			t.Errorf("%s does not start at zero", name)
		}
	}
}

// gather returns the values of a label in the series of one controller.
func gather(t *testing.T, metric, controller, label string) (values []string) {
	t.Helper()
	families, err := metrics.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() != metric {
			continue
		}
		for _, series := range f.GetMetric() {
			var of, value string
			for _, l := range series.GetLabel() {
				switch l.GetName() {
				case "controller":
					of = l.GetValue()
				case label:
					value = l.GetValue()
				}
				if l.GetName() == "controller" && label == "controller" {
					value = l.GetValue()
				}
			}
			if of == controller {
				values = append(values, value)
			}
		}
	}
	return values
}

type fixedState debugpage.Controller

func (s *fixedState) State() debugpage.Controller { return debugpage.Controller(*s) }

func TestLoopingObjectsAreSummedByName(t *testing.T) {
	objects, g := []debugpage.Object{{}, {Loop: "status"}, {Loop: "labels"}}, allMetrics().looping
	for _, name := range []string{"sharded", "sharded", "one", "two", "three"} {
		s := &fixedState{Name: name, Objects: objects}
		g.add(s)
		defer g.remove(s)
	}
	for name, want := range map[string]float64{"sharded": 4, "one": 2, "two": 2, "three": 2} {
		if got := valueOf(t, "wherry_looping_objects", name); got != want {
			t.Errorf("%s has %v looping objects, want %v", name, got, want)
		}
	}
}

func TestLoopIsCountedAndLoggedInEachRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines logLines
		c := unmanaged(t, uniqueName("loops"), reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
			time.Sleep(20 * time.Millisecond)
			return reconcile.Result{RequeueAfter: 1}, nil
		}), func(o *Options) { o.LogConstructor = func(*reconcile.Request) logr.Logger { return lines.logger(0) } })
		must(t, c.Watch(queuing("p")))
		for run := range 2 {
			end := begin(t, c)
			time.Sleep(10 * time.Second)
			found, looping := valueOf(t, "wherry_reconcile_loops_total", c.name), valueOf(t, "wherry_looping_objects", c.name)
			if logged := len(lines.with("in a loop")); found != 1 || looping != 1 || logged != run+1 {
				t.Errorf("run %d: %v loops are counted, %v objects loop, and %d lines say so", run, found, looping, logged)
			}
			must(t, end())
		}
	})
}

func TestManagedControllerKeepsItsSeries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := managed(t, &fakeManager{}, returning(reconcile.Result{}, reconcile.TerminalError(errTeapot)))
		src, informer := pods(t)
		informer.Synced()
		informer.Add(pod("p"))
		must(t, c.Watch(src))
		must(t, c.Watch(&source.Informer{Informer: informer, Handler: handler.EnqueueRequestsFromMapFunc(nil)})) // it panics
		must(t, begin(t, c)())
		for _, metric := range []string{"controller_runtime_terminal_reconcile_errors_total", "wherry_contained_faults_total"} {
			if got := valueOf(t, metric, c.name); got != 1 {
				t.Errorf("%s is %v after the stop, want 1", metric, got)
			}
		}
	})
}
