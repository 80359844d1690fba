// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests give one worker more objects than it can reconcile twice a second.

// backlogRun is how long a reconcile takes, including one write.
const backlogRun = 30 * time.Millisecond

type podWork func(context.Context, *corev1.Pod) (reconcile.Result, error)

func (w *world) putPods(n int) {
	for i := range n {
		w.Put(ownedPod(fmt.Sprint("pod-", i)))
	}
}

// addPodController adds the controller "backlog".
func (w *world) addPodController(work podWork) { w.addPodControllerWith(controller.Options{}, work) }

func (w *world) addPodControllerWith(options controller.Options, work podWork) {
	slow := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		pod := &corev1.Pod{}
		if err := w.GetClient().Get(ctx, req.NamespacedName, pod); err != nil {
			return reconcile.Result{}, client.IgnoreNotFound(err)
		}
		time.Sleep(backlogRun - latency)
		return work(ctx, pod)
	})
	w.must(builder.ControllerManagedBy(w).For(&corev1.Pod{}).Named("backlog").WithOptions(options).Complete(slow))
}

func (w *world) writeMessage(ctx context.Context, pod *corev1.Pod, message string) (reconcile.Result, error) {
	pod.Status.Message = message
	return reconcile.Result{}, w.GetClient().Status().Update(ctx, pod)
}

// Objects in a loop slow each other down, which must not hide the loop. With 200 objects, each one
// waits for longer than a period.
func TestLoopOfManyObjects(t *testing.T) {
	for _, objects := range []int{30, 200} {
		for _, withPage := range []bool{false, true} {
			t.Run(fmt.Sprint(objects, " objects, page ", withPage), func(t *testing.T) {
				if testing.Short() && objects > 30 {
					t.Skip("it takes thousands of reconciles")
				}
				synctest.Test(t, func(t *testing.T) { checkLoopOfManyObjects(t, objects, withPage) })
			})
		}
	}
}

func checkLoopOfManyObjects(t *testing.T, objects int, withPage bool) {
	w := newWorld(t)
	if withPage {
		w.enableDebugPage()
	}
	w.putPods(objects)
	var isFixed atomic.Bool
	w.addPodController(func(ctx context.Context, pod *corev1.Pod) (reconcile.Result, error) {
		if isFixed.Load() {
			return reconcile.Result{}, nil
		}
		return w.writeMessage(ctx, pod, now())
	})
	defer w.start()()
	round := time.Duration(objects) * backlogRun

	// The objects of the initial list have a low priority, so most join the loop only after a while.
	time.Sleep(20*time.Second + 22*round)

	expect.Contains(t, "log", strings.Join(w.found(), "\n"), "the controller changes status.message of Pod")
	requireGauge(t, "backlog", "in the loop", fmt.Sprint(objects))
	if withPage {
		expect.Contains(t, "page", show(w.page, ""), "in a loop")
	}

	isFixed.Store(true)
	time.Sleep(2*round + twoPeriods)
	requireGauge(t, "backlog", "after the loop", "0")
}

// The page keeps 500 objects, so the records of a longer loop must not all push each other out.
func TestLoopOfMoreObjectsThanThePageKeeps(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes thousands of reconciles")
	}
	synctest.Test(t, func(t *testing.T) {
		const objects = 600
		w := newWorld(t)
		w.enableDebugPage()
		w.putPods(objects)
		w.addPodController(func(ctx context.Context, pod *corev1.Pod) (reconcile.Result, error) {
			return w.writeMessage(ctx, pod, now())
		})
		defer w.start()()

		time.Sleep(16 * objects * backlogRun)

		expect.Contains(t, "page", show(w.page, ""), "in a loop")
	})
}

// Work that would be over in a second takes much longer in a backlog, but it is still no loop.
func TestPhasesInABacklogAreNoLoop(t *testing.T) {
	const lastPhase = 20
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.addPodController(func(ctx context.Context, pod *corev1.Pod) (reconcile.Result, error) {
			phase := pod.Annotations["phase"]
			if len(phase) == lastPhase {
				return reconcile.Result{}, nil
			}
			pod.Annotations = map[string]string{"phase": phase + "x"}
			return reconcile.Result{}, w.GetClient().Update(ctx, pod)
		})
		defer w.start()()

		// Objects of the initial list would have a low priority, and run one after the other.
		time.Sleep(time.Second)
		w.putPods(30)
		time.Sleep(30 * time.Second)

		expect.Equal(t, "phase", len(w.podField("pod-0", "metadata.annotations.phase")), lastPhase)
		expect.Equal(t, "warnings", w.found(), nil)
	})
}

// A client asks for something every three seconds, and the controller removes the request. In a
// backlog, every run finds a request or its removal, which looks like a fight.
func TestRareRequestsInABacklogAreNoLoop(t *testing.T) {
	const objects = 100
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.putPods(objects)
		w.every(3*time.Second/objects, func(i int) { w.editPod(fmt.Sprint("pod-", i%objects), "status.message", "requested") })
		w.addPodController(func(ctx context.Context, pod *corev1.Pod) (reconcile.Result, error) {
			if pod.Status.Message != "requested" {
				return reconcile.Result{}, nil
			}
			return w.writeMessage(ctx, pod, "done")
		})
		defer w.start()()

		time.Sleep(time.Minute)

		expect.Equal(t, "warnings", w.found(), nil)
	})
}

// A worker that is always busy is not in a loop if others, or timers, keep it busy.
func TestBacklogIsNoLoop(t *testing.T) {
	const objects = 40
	editAllPods := func(w *world) {
		w.putPods(objects)
		w.every(20*time.Millisecond, func(i int) { w.editPod(fmt.Sprint("pod-", i%objects), "spec.hostname", now()) })
	}
	tests := map[string]func(w *world){
		"a burst of creations": func(w *world) {
			w.every(40*time.Millisecond, func(i int) { w.Put(ownedPod(fmt.Sprint("new-", i))) })
			w.addPodController(func(ctx context.Context, pod *corev1.Pod) (reconcile.Result, error) {
				if len(pod.Status.Message) == 3 {
					return reconcile.Result{}, nil
				}
				return w.writeMessage(ctx, pod, pod.Status.Message+"x") // one of three steps
			})
		},
		"polling": func(w *world) {
			w.putPods(objects)
			w.addPodController(func(context.Context, *corev1.Pod) (reconcile.Result, error) {
				return reconcile.Result{RequeueAfter: 100 * time.Millisecond}, nil
			})
		},
		"edits that need no write": func(w *world) {
			editAllPods(w)
			w.addPodController(func(context.Context, *corev1.Pod) (reconcile.Result, error) { return reconcile.Result{}, nil })
		},
		"edits that the status follows": func(w *world) {
			editAllPods(w)
			w.addPodController(func(ctx context.Context, pod *corev1.Pod) (reconcile.Result, error) {
				return w.writeMessage(ctx, pod, pod.Spec.Hostname)
			})
		},
	}
	for name, setUp := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				setUp(w)
				defer w.start()()

				time.Sleep(30 * time.Second)

				expect.Equal(t, "warnings", w.found(), nil)
			})
		})
	}
}
