// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/manager"
)

// These tests run typical operators in a real manager, and check which get a warning about a
// reconcile loop. A world is that manager with an in-memory API server and the Widget default/web.

// reconcileTime is how long a reconciler takes, not counting its writes.
const reconcileTime = 40 * time.Millisecond

// generatedName makes ownedPod leave the name to the server.
const generatedName = ""

// An operator that is kept busy by other clients gets no warning, whether they are faster or slower
// than its reconciler.
func TestHealthyShapes(t *testing.T) {
	alternating := func(i int) string { return strconv.Itoa(i % 2) }
	scenarios := map[string]func(w *world, interval time.Duration){
		"applies during a rollout":     applyWhileFieldChanges("status.message", strconv.Itoa),
		"applies while a status flips": applyWhileFieldChanges("status.message", alternating),
		"applies while others scale":   applyWhileFieldChanges("spec.subdomain", strconv.Itoa),
		"runs one Pod after the other": replaceCompletedPods,
		"waits for a rollout": func(w *world, interval time.Duration) {
			w.every(interval, func(i int) { w.editPod("app", "status.message", strconv.Itoa(i)) })
			w.addPodOwner(doNothing)
		},
		"waits for many Pods": func(w *world, interval time.Duration) {
			for i := range 200 {
				w.Put(ownedPod(strconv.Itoa(i)))
			}
			w.every(interval, func(i int) { w.editPod(strconv.Itoa(i), "status.phase", "Running") })
			w.addPodOwner(doNothing)
		},
		"is woken by the writes of a runnable": func(w *world, interval time.Duration) {
			w.every(interval, func(i int) {
				_ = w.applyHostname(context.TODO(), "app", strconv.Itoa(i)) // fails when the manager stops
			})
			w.addPodOwner(doNothing)
		},
		"clears a field in which others put requests": func(w *world, interval time.Duration) {
			w.every(interval, func(i int) { w.editPod("app", "spec.hostname", strconv.Itoa(i)) })
			w.addPodOwner(func(ctx context.Context) error { return w.applyHostname(ctx, "app", "empty") })
		},
	}
	intervals := []time.Duration{31 * time.Millisecond, 97 * time.Millisecond} // around reconcileTime
	if testing.Short() {
		intervals = intervals[1:]
	}
	for name, setUp := range scenarios {
		for _, interval := range intervals {
			expectNoWarning(t, fmt.Sprint(name, " ", interval), func(w *world) { setUp(w, interval) })
		}
	}
}

// applyWhileFieldChanges returns a scenario in which another client keeps changing a field of the
// Pod. The operator always applies the same hostname, and copies that field to the Widget's status.
func applyWhileFieldChanges(path string, value func(int) string) func(*world, time.Duration) {
	return func(w *world, interval time.Duration) {
		w.every(interval, func(i int) { w.editPod("app", path, value(i)) })
		w.addPodOwner(func(ctx context.Context) error {
			applyErr := w.applyHostname(ctx, "app", "web")
			return errors.Join(applyErr, w.patchWidgetStatus(ctx, "seen", w.podField("app", path)))
		})
	}
}

// replaceCompletedPods adds an operator that replaces its Pod when it has succeeded.
func replaceCompletedPods(w *world, interval time.Duration) {
	pod := ownedPod("app")
	w.addPodOwner(func(ctx context.Context) (err error) {
		if w.podField(pod.Name, "status.phase") != "" {
			pod, err = w.replacePod(ctx, pod)
		}
		return err
	})
	w.every(interval, func(int) {
		var pods corev1.PodList
		_ = w.GetClient().List(context.TODO(), &pods) // fails when the manager stops
		for _, listed := range pods.Items {
			w.editPod(listed.Name, "status.phase", "Succeeded")
		}
	})
}

func TestOperatorWithRealWorkGetsNoWarning(t *testing.T) {
	expectNoWarning(t, "busy source", func(w *world) { w.addPodOwner(doNothing, w.busySource()) })

	expectNoWarning(t, "busy source whose messages are recorded", func(w *world) {
		record := func(ctx context.Context) error { return w.patchWidgetStatus(ctx, "lastMessage", now()) }
		w.addPodOwner(record, w.busySource())
	})

	expectNoWarning(t, "migration in steps", func(w *world) {
		step := 0
		w.addPodOwner(func(ctx context.Context) error {
			step++
			stepErr := w.patchWidgetStatus(ctx, "step", strconv.Itoa(step))
			return errors.Join(stepErr, w.patchWidgetStatus(ctx, "at", now()))
		})
	})

	expectNoWarning(t, "steps that are counted in an annotation", func(w *world) {
		step := 0
		w.addPodOwner(func(ctx context.Context) error {
			step++
			return w.annotateWidget(ctx, "example.com/step", strconv.Itoa(step))
		})
	})

	expectNoWarning(t, "short burst, and a reconcile much later", func(w *world) {
		burstEnd := time.Now().Add(3 * time.Second)
		w.every(6*time.Second, func(int) { w.editPod("app", "status.phase", "Running") })
		w.addPodOwner(func(ctx context.Context) error {
			if time.Now().After(burstEnd) {
				return nil
			}
			return w.patchWidgetStatus(ctx, "at", now())
		})
	})

	expectNoWarning(t, "one new object in each reconcile", func(w *world) {
		w.addController("a", func(ctx context.Context) (reconcile.Result, error) {
			time.Sleep(reconcileTime)
			err := w.GetClient().Create(ctx, ownedPod(generatedName))
			return reconcile.Result{RequeueAfter: time.Millisecond}, err
		})
	})
}

func TestOperatorThatWakesItselfGetsAWarning(t *testing.T) {
	expectWarnings(t, map[string]warningCase{
		"replaces a Pod with a generated name": {
			setUp: func(w *world) {
				pod := ownedPod("app")
				w.addPodOwner(func(ctx context.Context) (err error) {
					pod, err = w.replacePod(ctx, pod)
					w.editPod(pod.Name, "spec.nodeName", "node-0") // as the scheduler would
					return err
				})
			},
			want: "deletes and creates Pod default/web-",
		},
		"writes without the context of the reconcile": {
			setUp: func(w *world) {
				w.addPodOwner(func(context.Context) error { return w.patchWidgetStatus(context.TODO(), "at", now()) })
			},
			want: "the controller changes status.at of Widget default/web in each run",
		},
		"writes with the client of another library": {
			setUp: func(w *world) {
				w.addPodOwner(func(context.Context) error {
					w.editPod("app", "spec.hostname", now())
					return nil
				})
			},
			want: "spec.hostname of Pod default/app changes with each run",
		},
		"resets a phase": {
			setUp: func(w *world) {
				w.addPodOwner(func(ctx context.Context) error {
					resetErr := w.patchWidgetStatus(ctx, "phase", "Reconciling")
					return errors.Join(resetErr, w.patchWidgetStatus(ctx, "phase", "Ready"))
				})
			},
			want: "the controller changes status.phase of Widget default/web in each run",
		},
		"is slow, and requeues at once": {
			setUp: func(w *world) {
				w.addController("a", func(context.Context) (reconcile.Result, error) {
					time.Sleep(5 * reconcileTime)
					return reconcile.Result{RequeueAfter: 30 * time.Nanosecond}, nil
				})
			},
			want: "without a pause",
		},
	})
}

func TestLoopWithAnotherWriterGetsAWarning(t *testing.T) {
	expectWarnings(t, map[string]warningCase{
		"the Pod's status follows each write": {
			setUp: func(w *world) {
				w.every(reconcileTime/2, func(int) {
					w.editPod("app", "status.message", w.podField("app", "spec.hostname"))
				})
				w.addPodOwner(func(ctx context.Context) error { return w.applyHostname(ctx, "app", now()) })
			},
			want: "the controller changes spec.hostname of Pod default/app in each run",
		},
		"another client sets a field back": {
			setUp: func(w *world) {
				w.every(300*time.Millisecond, func(int) { w.editPod("app", "spec.hostname", "theirs") })
				w.addPodOwner(func(ctx context.Context) error { return w.applyHostname(ctx, "app", "ours") })
			},
			want: "and another client change spec.hostname of Pod default/app in turns",
		},
		"another client deletes the Pod": {
			setUp: func(w *world) {
				w.every(200*time.Millisecond, func(int) {
					_ = w.GetClient().Delete(context.TODO(), ownedPod("app")) // It may be gone already.
				})
				w.addPodOwner(func(ctx context.Context) error {
					return client.IgnoreAlreadyExists(w.GetClient().Create(ctx, ownedPod("app")))
				})
			},
			want: "and another client create and delete Pod default/app in turns",
		},
		"two controllers write each other's objects": {
			setUp: func(w *world) {
				w.addController("a", func(ctx context.Context) (reconcile.Result, error) {
					time.Sleep(reconcileTime)
					return reconcile.Result{}, w.applyHostname(ctx, "app", now())
				})
				reconcilePod := func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
					return reconcile.Result{}, w.patchWidgetStatus(ctx, "at", now())
				}
				w.must(builder.ControllerManagedBy(w).For(&corev1.Pod{}).Complete(reconcile.Func(reconcilePod)))
			},
			want: "wake each other",
		},
	})
}

// Work that looks like progress counts as a loop after a thousand reconciles.
func TestEndlessProgressGetsAWarning(t *testing.T) {
	expectWarnings(t, map[string]warningCase{
		"raises a counter": {
			setUp: func(w *world) {
				runs := 0
				w.addFastPodOwner(func(ctx context.Context) error {
					runs++
					return w.patchWidgetStatus(ctx, "runs", strconv.Itoa(runs))
				})
			},
			want: "the controller changes status.runs of Widget default/web in each run",
		},
		"raises a counter in an annotation": {
			setUp: func(w *world) {
				runs := 0
				w.addFastPodOwner(func(ctx context.Context) error {
					runs++
					return w.annotateWidget(ctx, "example.com/runs", strconv.Itoa(runs))
				})
			},
			want: "the controller changes metadata.annotations[example.com/runs] of Widget default/web in each run",
		},
		"creates Pods": {
			setUp: func(w *world) {
				w.addFastPodOwner(func(ctx context.Context) error {
					return w.GetClient().Create(ctx, ownedPod(generatedName))
				})
			},
			want: "creates another Pod in each run",
		},
	})
}

// An apply that changes nothing may return a version that another client has just written. The
// debug page must not call that the controller's own write. It must also name each object.
func TestAuthors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.enableDebugPage()
		w.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			if r.Verb == http.MethodPatch && w.podField("one", "spec.nodeName") != "" {
				w.editPod("one", "status.phase", "Running") // while the apply is on its way
			}
			return slowWrites(r, serve)
		})
		w.addPodOwner(func(ctx context.Context) (err error) {
			if w.Object("pods", "default", "one") == nil {
				c := w.GetClient()
				err = errors.Join(c.Create(ctx, ownedPod("one")), c.Create(ctx, ownedPod("two")))
			}
			return errors.Join(err, w.applyHostname(ctx, "one", "web"), w.applyHostname(ctx, "two", "web"))
		})
		stop := w.start()
		defer stop()

		// Schedule both Pods. The controller becomes idle during each pause.
		time.Sleep(time.Second)
		w.editPod("two", "spec.nodeName", "node-0")
		time.Sleep(time.Second)
		w.editPod("one", "spec.nodeName", "node-0")
		time.Sleep(time.Second)

		var got debugpage.Object
		w.must(json.Unmarshal([]byte(show(w.page, "a/default/web?format=json")), &got))
		for _, recorded := range got.Runs {
			for _, cause := range recorded.Causes {
				wantOwn := cause.Event == "created" || slices.Contains(cause.Fields, "spec.hostname")
				expect.Equal(t, fmt.Sprintf("%+v is an own write", cause), cause.Own > 0, wantOwn)
			}
		}
		page := show(w.page, "a/default/web")
		expect.Contains(t, "page", page, "create Pod one")
		expect.Contains(t, "page", page, "create Pod two")
		expect.Contains(t, "page", page, "created Pod one, two (own write)")
		expect.Contains(t, "page", page, "status.phase")
	})
}

type warningCase struct {
	setUp func(*world)
	want  string // part of the first warning
}

// expectWarnings runs each case in a subtest.
func expectWarnings(t *testing.T, tests map[string]warningCase) {
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			warnings := loopWarnings(t, false, test.setUp)
			if len(warnings) == 0 {
				t.Fatalf("got no warning, want %q", test.want)
			}
			expect.Contains(t, "first warning", warnings[0], test.want)
		})
	}
}

func expectNoWarning(t *testing.T, name string, setUp func(*world)) {
	t.Run(name, func(t *testing.T) {
		if warnings := loopWarnings(t, true, setUp); len(warnings) > 0 {
			t.Errorf("got the warnings %q, want none", warnings)
		}
	})
}

// loopWarnings runs a world with the Pod "app", and returns its log lines about loops. A healthy
// world is stopped after the first detection period.
func loopWarnings(t *testing.T, healthy bool, setUp func(*world)) []string {
	return run(t, healthy, func(w *world) {
		w.Put(ownedPod("app"))
		setUp(w)
	})
}

// ownedPod returns a Pod that the Widget controls.
func ownedPod(name string) *corev1.Pod {
	owner := metav1.OwnerReference{APIVersion: "example.com/v1", Kind: "Widget", Name: "web", Controller: new(true)}
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: "default", Name: name, GenerateName: "web-",
		CreationTimestamp: metav1.Unix(1, 0), OwnerReferences: []metav1.OwnerReference{owner},
	}}
}

func doNothing(context.Context) error { return nil }

func (w *world) enableDebugPage() {
	w.page = debugpage.New(func() debugpage.Process { return debugpage.Process{} })
}

// addController adds a controller that watches only Widgets.
func (w *world) addController(name string, work func(context.Context) (reconcile.Result, error)) {
	w.complete(w.widgets(name), func(ctx context.Context, _ *unstructured.Unstructured) (reconcile.Result, error) {
		return work(ctx)
	})
}

// addPodOwner adds the controller "a", which watches Widgets, their Pods and the given sources.
func (w *world) addPodOwner(work func(context.Context) error, sources ...source.Source) {
	b := w.widgets("a").Owns(&corev1.Pod{})
	for _, src := range sources {
		b = b.WatchesRawSource(src)
	}
	w.complete(b, func(ctx context.Context, _ *unstructured.Unstructured) (reconcile.Result, error) {
		time.Sleep(reconcileTime)
		return reconcile.Result{}, work(ctx)
	})
}

// addFastPodOwner is like addPodOwner, but reconciles over a thousand times in five seconds.
func (w *world) addFastPodOwner(work func(context.Context) error) {
	w.Intercept(nil) // removes the latency of writes
	fast := reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
		time.Sleep(4500 * time.Microsecond)
		return reconcile.Result{}, work(ctx)
	})
	w.must(w.widgets("a").Owns(&corev1.Pod{}).Complete(fast))
}

// every calls f with 0, 1, 2 and so on while the manager runs.
func (w *world) every(interval time.Duration, f func(i int)) {
	w.must(w.Add(manager.RunnableFunc(func(ctx context.Context) error {
		for i := 0; ctx.Err() == nil; i++ {
			time.Sleep(interval)
			f(i)
		}
		return nil
	})))
}

// busySource queues the Widget faster than it can be reconciled.
func (w *world) busySource() source.Source {
	request := reconcile.Request{NamespacedName: client.ObjectKeyFromObject(widget())}
	return source.Func(func(_ context.Context, q workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		w.every(reconcileTime/2, func(int) { q.Add(request) })
		return nil
	})
}

// editPod changes a field of a Pod, if it exists, as a client outside the manager.
func (w *world) editPod(name, path, value string) {
	pod := w.Object("pods", "default", name)
	if pod != nil && set(pod, value, strings.Split(path, ".")...) {
		w.Put(pod)
	}
}

// podField returns a field of a stored Pod, or "" if either is missing.
func (w *world) podField(name, path string) (value string) {
	if pod := w.Object("pods", "default", name); pod != nil {
		value, _, _ = unstructured.NestedString(pod.Object, strings.Split(path, ".")...)
	}
	return value
}

// replacePod deletes old, and creates a Pod with a generated name.
func (w *world) replacePod(ctx context.Context, old *corev1.Pod) (*corev1.Pod, error) {
	pod := ownedPod(generatedName)
	return pod, errors.Join(w.GetClient().Delete(ctx, old), w.GetClient().Create(ctx, pod))
}

// applyHostname writes spec.hostname of a Pod, even if it is unchanged.
func (w *world) applyHostname(ctx context.Context, podName, hostname string) error {
	patch := client.RawPatch(types.ApplyPatchType, fmt.Appendf(nil, `{"spec":{"hostname":%q}}`, hostname))
	return w.GetClient().Patch(ctx, ownedPod(podName), patch, client.FieldOwner("a"))
}

// patchWidgetStatus writes a field of the Widget's status, even if it is unchanged.
func (w *world) patchWidgetStatus(ctx context.Context, field, value string) error {
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"status":{%q:%q}}`, field, value))
	return w.GetClient().Status().Patch(ctx, widget(), patch)
}

func (w *world) annotateWidget(ctx context.Context, key, value string) error {
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, key, value))
	return w.GetClient().Patch(ctx, widget(), patch)
}
