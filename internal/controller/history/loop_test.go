// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/controller/history"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/config"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// latency is how long the server takes for a write. A reconciler takes four
// times as long for its other work.
const latency = 5 * time.Millisecond

// world is a manager on an API server for tests, with the Widget default/web.
type world struct {
	*servertest.Server
	manager.Manager
	t    *testing.T
	calm bool            // the controllers of the test do it right
	page *debugpage.Page // nil if there is none

	mu    sync.Mutex
	lines []string // log lines about loops
}

// newWorld returns a manager that has not started.
func newWorld(t *testing.T) *world {
	history.ForgetAuthors()
	w := &world{Server: servertest.New(), t: t}
	w.Intercept(slowWrites)
	w.Put(widget())
	logger := funcr.New(func(_, args string) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if strings.Contains(args, "loop") {
			w.lines = append(w.lines, args)
		}
	}, funcr.Options{})
	var err error
	w.Manager, err = manager.New(w.Config(), manager.Options{
		Logger: logger, Metrics: metricsserver.Options{BindAddress: "0"},
		MapperProvider: func(*rest.Config, *http.Client) (meta.RESTMapper, error) { return w.Mapper(), nil },
		Client:         client.Options{Cache: &client.CacheOptions{Unstructured: true}},
	})
	w.must(err)
	w.must(errors.Join(corev1.AddToScheme(w.GetScheme()), coordinationv1.AddToScheme(w.GetScheme())))
	return w
}

// start starts the manager. stop stops it.
func (w *world) start() (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- w.Start(ctx) }()
	return func() {
		cancel()
		w.must(<-ended)
	}
}

// run starts a manager with the controllers that set adds, and returns the log
// lines about loops within 10 seconds, or within the first period if they are calm.
func run(t *testing.T, calm bool, set func(*world)) (lines []string) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.calm = calm
		set(w)
		stop := w.start()
		for i := range 100 { // 10 seconds, or until a loop is found
			time.Sleep(100 * time.Millisecond)
			hasStayedCalm := calm && i == 65
			if len(w.found()) > 0 || hasStayedCalm {
				break
			}
		}
		stop()
		lines = w.found()
	})
	return lines
}

func (w *world) found() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lines
}

// GetControllerOptions returns what the manager would return if it served the
// page.
func (w *world) GetControllerOptions() config.Controller {
	o := w.Manager.GetControllerOptions()
	o.DebugPage = w.page
	return o
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func slowWrites(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
	if r.Verb != http.MethodGet && r.Verb != servertest.List && r.Verb != servertest.Watch {
		time.Sleep(latency)
	}
	return serve()
}

func widget() *unstructured.Unstructured {
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Widget"})
	u.SetNamespace("default")
	u.SetName("web")
	return u
}

// reconciler reconciles a Widget that it has read.
type reconciler func(ctx context.Context, web *unstructured.Unstructured) (reconcile.Result, error)

// widgets returns a builder of a controller for Widgets.
func (w *world) widgets(name string) *builder.Builder {
	return builder.ControllerManagedBy(w).For(widget()).Named(name)
}

func (w *world) complete(b *builder.Builder, r reconciler) {
	w.must(b.Complete(reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		web := widget()
		if err := w.GetClient().Get(ctx, req.NamespacedName, web); err != nil {
			return reconcile.Result{}, client.IgnoreNotFound(err)
		}
		time.Sleep(4 * latency)
		return r(ctx, web)
	})))
}

// set sets a field of a Widget, and reports whether that changed it.
func set(web *unstructured.Unstructured, value any, path ...string) bool {
	before, _, _ := unstructured.NestedFieldCopy(web.Object, path...)
	if err := unstructured.SetNestedField(web.Object, value, path...); err != nil {
		panic(err)
	}
	return !reflect.DeepEqual(before, value)
}

func now() string { return time.Now().Format(time.RFC3339Nano) }

// loops are controllers that reconcile default/web in a loop, unless they are
// calm. The log must contain want.
var loops = map[string]struct {
	want []string
	set  func(*world)
}{
	"a status timestamp": {[]string{"status.lastChecked of Widget default/web", "compare before you write"}, func(w *world) {
		w.complete(w.widgets("a"), func(ctx context.Context, web *unstructured.Unstructured) (reconcile.Result, error) {
			if changed := set(web, "Ready", "status", "phase"); changed || !w.calm {
				set(web, now(), "status", "lastChecked")
				return reconcile.Result{}, w.GetClient().Status().Update(ctx, web)
			}
			return reconcile.Result{}, nil
		})
	}},
	"two controllers": {[]string{"the controller and controller", "spec.size of Widget default/web", "let only one of them"}, func(w *world) {
		for name, size := range map[string]int64{"a": 1, "b": 2} {
			field := "size"
			if w.calm {
				field += name
			}
			w.complete(w.widgets(name), func(ctx context.Context, web *unstructured.Unstructured) (reconcile.Result, error) {
				if !set(web, size, "spec", field) {
					return reconcile.Result{}, nil
				}
				return reconcile.Result{}, w.GetClient().Update(ctx, web)
			})
		}
	}},
	"a map in random order": {[]string{"spec.env of Widget default/web", "sort what you build from a Go map"}, func(w *world) {
		env := map[int]map[string]bool{} // a single map has so few orders that the loop would end by chance
		for i := range 64 {
			if env[i/8] == nil {
				env[i/8] = map[string]bool{}
			}
			env[i/8][fmt.Sprintf("KEY_%02d", i)] = true
		}
		w.complete(w.widgets("a"), func(ctx context.Context, web *unstructured.Unstructured) (reconcile.Result, error) {
			var names []string
			for _, group := range env {
				names = slices.AppendSeq(names, maps.Keys(group))
			}
			if w.calm {
				slices.Sort(names)
			}
			list := make([]any, len(names))
			for i, name := range names {
				list[i] = map[string]any{"name": name}
			}
			if !set(web, list, "spec", "env") {
				return reconcile.Result{}, nil
			}
			return reconcile.Result{}, w.GetClient().Update(ctx, web)
		})
	}},
	"a defaulting webhook": {[]string{"spec.expires of Widget default/web"}, func(w *world) {
		w.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			if r.Verb == http.MethodPut && !bytes.Contains(r.Body, []byte(`"expires"`)) {
				r.Body = bytes.Replace(r.Body, []byte(`"spec":{`), []byte(`"spec":{"expires":"`+now()+`",`), 1)
			}
			return slowWrites(r, serve)
		})
		w.complete(w.widgets("a"), func(ctx context.Context, web *unstructured.Unstructured) (reconcile.Result, error) {
			changed := false
			if w.calm {
				changed = set(web, int64(1), "spec", "size")
			} else {
				changed = set(web, map[string]any{"size": int64(1)}, "spec")
			}
			if !changed {
				return reconcile.Result{}, nil
			}
			return reconcile.Result{}, w.GetClient().Update(ctx, web)
		})
	}},
	"a retry without a back-off": {[]string{"status.error of Widget default/web", "back-off"}, func(w *world) {
		w.complete(w.widgets("a"), func(ctx context.Context, web *unstructured.Unstructured) (reconcile.Result, error) {
			text := "the disk is full"
			if !w.calm {
				text += " at " + now()
			}
			err := errors.New(text)
			if set(web, text, "status", "error") {
				err = errors.Join(err, w.GetClient().Status().Update(ctx, web))
			}
			return reconcile.Result{}, err
		})
	}},
	"an owned object in a normalised form": {[]string{"deletes and creates ConfigMap default/settings"}, func(w *world) {
		w.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			r.Body = bytes.Replace(r.Body, []byte(`"60s"`), []byte(`"1m0s"`), 1)
			return slowWrites(r, serve)
		})
		w.complete(w.widgets("a").Owns(&corev1.ConfigMap{}), func(ctx context.Context, web *unstructured.Unstructured) (reconcile.Result, error) {
			settings := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "settings"}}
			err := w.GetClient().Get(ctx, client.ObjectKeyFromObject(settings), settings)
			timeout := settings.Data["timeout"]
			acceptsNormalized := w.calm && timeout == "1m0s"
			if timeout == "60s" || acceptsNormalized {
				return reconcile.Result{}, nil
			}
			if err == nil {
				err = w.GetClient().Delete(ctx, settings)
			}
			if client.IgnoreNotFound(err) != nil {
				return reconcile.Result{}, err
			}
			settings = &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "settings"}, Data: map[string]string{"timeout": "60s"}}
			return reconcile.Result{}, errors.Join(controllerutil.SetControllerReference(web, settings, w.GetScheme()), w.GetClient().Create(ctx, settings))
		})
	}},
	"a resourceVersion in an annotation": {[]string{"metadata.annotations[example.com/resource-version] of Widget default/web"}, func(w *world) {
		runs := 0
		w.complete(w.widgets("a"), func(ctx context.Context, web *unstructured.Unstructured) (reconcile.Result, error) {
			if runs++; w.calm && runs > 8 {
				return reconcile.Result{}, nil
			}
			web.SetAnnotations(map[string]string{"example.com/resource-version": web.GetResourceVersion()})
			return reconcile.Result{}, w.GetClient().Update(ctx, web)
		})
	}},
	"a watch on leases": {[]string{`"reason"="spec.renewTime of Lease objects`, "predicate"}, func(w *world) {
		toWeb := handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []reconcile.Request {
			return []reconcile.Request{{NamespacedName: client.ObjectKeyFromObject(widget())}}
		})
		w.complete(w.widgets("a").Watches(&coordinationv1.Lease{}, toWeb), func(ctx context.Context, web *unstructured.Unstructured) (reconcile.Result, error) {
			if !w.calm || !set(web, w.Object("leases", "default", "node-0").Object["spec"], "status", "seen") {
				return reconcile.Result{}, nil
			}
			return reconcile.Result{}, w.GetClient().Status().Update(ctx, web) // others change something, and the runs lead to writes
		})
		w.must(w.Add(manager.RunnableFunc(func(ctx context.Context) error {
			for i := 0; ctx.Err() == nil; i++ {
				renewed, created := metav1.NowMicro(), metav1.Unix(1, 0)
				w.Put(&coordinationv1.Lease{
					ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: fmt.Sprintf("node-%d", i%5), CreationTimestamp: created},
					Spec:       coordinationv1.LeaseSpec{RenewTime: &renewed},
				})
				time.Sleep(200 * time.Millisecond)
			}
			return nil
		})))
	}},
	"a requeue without a unit": {[]string{"without a pause", "nanoseconds"}, func(w *world) {
		w.complete(w.widgets("a"), func(context.Context, *unstructured.Unstructured) (reconcile.Result, error) {
			if w.calm {
				return reconcile.Result{RequeueAfter: 500 * time.Millisecond}, nil
			}
			return reconcile.Result{RequeueAfter: 5}, nil
		})
	}},
}

// TestLoops checks that each loop is named within 10 seconds, and that nothing
// is logged about controllers that do nearly the same but converge.
func TestLoops(t *testing.T) {
	for name, c := range loops {
		t.Run(name, func(t *testing.T) {
			lines := run(t, false, c.set)
			if len(lines) == 0 {
				t.Fatal("no loop was found")
			}
			for _, line := range lines {
				for _, want := range append(c.want, `"object"="default/web"`, `"runsPerSecond"=`, `"controller"=`) {
					if !strings.Contains(line, want) {
						t.Errorf("the line lacks %q: %s", want, line)
					}
				}
			}
			if lines := run(t, true, c.set); len(lines) > 0 {
				t.Errorf("a controller that converges is in a loop: %q", lines)
			}
		})
	}
}

// TestNoLoop checks that work that takes long is not mistaken for a loop.
func TestNoLoop(t *testing.T) {
	pods := func(w *world, n int) {
		for i := range n {
			w.Put(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: fmt.Sprintf("old-%d", i)}})
		}
	}
	toWeb := handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []reconcile.Request {
		return []reconcile.Request{{NamespacedName: client.ObjectKeyFromObject(widget())}}
	})
	for name, set := range map[string]func(*world){
		"a large first list": func(w *world) {
			pods(w, 1200)
			w.complete(w.widgets("a").Watches(&corev1.Pod{}, toWeb), func(context.Context, *unstructured.Unstructured) (reconcile.Result, error) {
				return reconcile.Result{}, nil
			})
			w.must(builder.ControllerManagedBy(w).For(&corev1.Pod{}).Complete(reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
				time.Sleep(latency)
				return reconcile.Result{}, nil
			})))
		},
		"a rolling update": func(w *world) {
			pods(w, 300)
			left := 300
			w.complete(w.widgets("a").Watches(&corev1.Pod{}, toWeb), func(ctx context.Context, web *unstructured.Unstructured) (reconcile.Result, error) {
				if left == 0 {
					return reconcile.Result{}, nil
				}
				left--
				set(web, int64(left), "status", "left")
				return reconcile.Result{}, errors.Join(
					w.GetClient().Delete(ctx, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: fmt.Sprintf("old-%d", left)}}),
					w.GetClient().Create(ctx, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: fmt.Sprintf("new-%d", left)}}),
					w.GetClient().Status().Update(ctx, web))
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			if lines := run(t, true, set); len(lines) > 0 {
				t.Errorf("found a loop: %q", lines)
			}
		})
	}
}
