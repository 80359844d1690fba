// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder_test

// The examples of the everyday topics in docs/controllers.md.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/client-go/util/workqueue"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// journal collects lines from several goroutines.
type journal struct {
	mu    sync.Mutex
	lines []string
}

func (j *journal) add(line string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, line)
}

// read returns the lines once all goroutines wait.
func (j *journal) read() []string {
	synctest.Wait()
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.lines)
}

func deployment(name string) *appsv1.Deployment {
	return &appsv1.Deployment{Namespace: "default", Name: name}
}

// operate runs a manager with the controller that setUp adds, until the test ends.
func operate(t *testing.T, server *servertest.Server, log logr.Logger, setUp func(ctrl.Manager) error) ctrl.Manager {
	t.Helper()
	options := ctrl.Options{Logger: log}
	options.Metrics.BindAddress = "0"
	mgr, err := ctrl.NewManager(server.Config(), options)
	if err != nil {
		t.Fatal(err)
	}
	if err := setUp(mgr); err != nil {
		t.Fatal(err)
	}
	stopped := make(chan error)
	go func() { stopped <- mgr.Start(t.Context()) }()
	t.Cleanup(func() {
		if err := <-stopped; err != nil {
			t.Error(err)
		}
	})
	time.Sleep(time.Second) // for the cache to fill
	return mgr
}

var silent = funcr.New(func(_, _ string) {}, funcr.Options{})

func TestGuidePredicates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, web := servertest.New(), deployment("web")
		server.Put(web)
		var calls journal
		r := reconcile.Func(func(_ context.Context, req ctrl.Request) (ctrl.Result, error) {
			calls.add(req.Name)
			return ctrl.Result{}, nil
		})
		operate(t, server, silent, func(mgr ctrl.Manager) error {
			specOrLabels := predicate.Or(
				predicate.GenerationChangedPredicate{},
				predicate.LabelChangedPredicate{},
			)
			return ctrl.NewControllerManagedBy(mgr).
				For(&appsv1.Deployment{}, builder.WithPredicates(specOrLabels)).
				TrackReads().Complete(r)
		})
		for _, c := range []struct {
			what   string
			change func()
			calls  int
		}{
			{"status", func() { web.Status.Replicas = 1 }, 1},
			{"annotations", func() { web.Annotations = map[string]string{"a": "b"} }, 1},
			{"labels", func() { web.Labels = map[string]string{"a": "b"} }, 2},
			{"spec", func() { web.Spec.Paused, web.Generation = true, web.Generation+1 }, 3},
		} {
			server.Load(web)
			c.change()
			server.Put(web)
			if got := len(calls.read()); got != c.calls {
				t.Errorf("%d reconciles after a change of the %s, want %d", got, c.what, c.calls)
			}
		}
	})
}

func TestGuideBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		server.Put(deployment("web"))
		var pauses journal
		var last time.Time
		r := reconcile.Func(func(context.Context, ctrl.Request) (ctrl.Result, error) {
			if !last.IsZero() {
				pauses.add(time.Since(last).String())
			}
			last = time.Now()
			return ctrl.Result{}, errors.New("the provider is down")
		})
		operate(t, server, silent, func(mgr ctrl.Manager) error {
			backoff := workqueue.NewTypedItemExponentialFailureRateLimiter[ctrl.Request](time.Second, time.Minute)
			return ctrl.NewControllerManagedBy(mgr).For(&appsv1.Deployment{}).
				WithOptions(controller.Options{RateLimiter: backoff}).
				TrackReads().Complete(r)
		})
		time.Sleep(200 * time.Second)
		if got, want := strings.Join(pauses.read(), " "), "1s 2s 4s 8s 16s 32s 1m0s 1m0s"; got != want {
			t.Errorf("the pauses are %s, want %s", got, want)
		}
	})
}

func TestGuideWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		for i := range 6 {
			server.Put(deployment(fmt.Sprint("web-", i)))
		}
		var begun journal
		r := reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
			begun.add(req.Name)
			<-ctx.Done()
			return ctrl.Result{}, nil
		})
		operate(t, server, silent, func(mgr ctrl.Manager) error {
			return ctrl.NewControllerManagedBy(mgr).For(&appsv1.Deployment{}).
				WithOptions(controller.Options{MaxConcurrentReconciles: 4, ReconciliationTimeout: time.Minute}).
				TrackReads().Complete(r)
		})
		if got := begun.read(); len(got) != 4 {
			t.Errorf("%q run at once, want 4", got)
		}
		time.Sleep(time.Minute)
		if got := begun.read(); len(got) != 6 {
			t.Errorf("%q have begun after the timeout, want all 6", got)
		}
	})
}

func TestGuideLogging(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		server.Put(deployment("web"))
		var lines journal
		r := reconcile.Func(func(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
			log := ctrl.LoggerFrom(ctx)
			log.Info("Starting a backup", "volume", "data")
			log.V(1).Info("Chose a snapshot class", "class", "fast") // only at the level debug
			return ctrl.Result{}, nil
		})
		operate(t, server, funcr.New(func(_, line string) { lines.add(line) }, funcr.Options{}), func(mgr ctrl.Manager) error {
			return ctrl.NewControllerManagedBy(mgr).For(&appsv1.Deployment{}).Complete(r)
		})
		ours := slices.DeleteFunc(lines.read(), func(line string) bool { return !strings.Contains(line, `"reconcileID"`) })
		if len(ours) != 1 {
			t.Fatalf("the reconcile logged %q, want one line", ours)
		}
		for _, want := range []string{`"volume"="data"`, `"controller"="deployment"`, `"namespace"="default"`, `"name"="web"`} {
			if !strings.Contains(ours[0], want) {
				t.Errorf("%s lacks %s", ours[0], want)
			}
		}
	})
}

// Events that differ only in their message count as repeats. The guide's example must report each
// full volume all the same.
func TestGuideEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, obj := servertest.New(), deployment("web")
		fullVolumes := []*corev1.PersistentVolumeClaim{
			{Namespace: "default", Name: "data"},
			{Namespace: "default", Name: "logs"},
		}

		mgr := operate(t, server, silent, func(mgr ctrl.Manager) error {
			events := mgr.GetEventRecorder("backup-controller")
			for _, pvc := range fullVolumes {
				events.Eventf(obj, pvc, corev1.EventTypeWarning, "VolumeFull", "Backup",
					"volume %s is full", pvc.Name)
			}
			return nil
		})

		var all eventsv1.EventList
		if err := mgr.GetAPIReader().List(t.Context(), &all); err != nil || len(all.Items) != 2 {
			t.Fatalf("got %d events and the error %v, want two events", len(all.Items), err)
		}
		slices.SortFunc(all.Items, func(a, b eventsv1.Event) int { return strings.Compare(a.Note, b.Note) })
		for i, note := range []string{"volume data is full", "volume logs is full"} {
			e := all.Items[i]
			got := []string{e.ReportingController, e.Regarding.Name, e.Type, e.Reason, e.Action, e.Note}
			if want := []string{"backup-controller", "web", "Warning", "VolumeFull", "Backup", note}; !slices.Equal(got, want) {
				t.Errorf("event %d is %q, want %q", i, got, want)
			}
		}
	})
}
