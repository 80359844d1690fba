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

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// startHangingWorker returns a world whose only worker has hung for a minute, since an edit of the
// Pod "pod-0".
func startHangingWorker(t *testing.T, options controller.Options) *world {
	w := newWorld(t)
	w.enableDebugPage()
	w.putPods(1)
	w.addPodControllerWith(options, func(ctx context.Context, pod *corev1.Pod) (reconcile.Result, error) {
		if pod.Spec.Hostname != "" {
			<-ctx.Done()
		}
		return reconcile.Result{}, nil
	})
	t.Cleanup(w.start())
	time.Sleep(time.Second) // until the first reconcile has ended
	w.editPod("pod-0", "spec.hostname", "web")
	time.Sleep(time.Minute)
	return w
}

func TestPageShowsTheCauseOfARunThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startHangingWorker(t, controller.Options{})

		for _, path := range []string{"", "backlog/default/pod-0"} {
			expect.Contains(t, "page /"+path, show(w.page, path), "Cause of this run: updated Pod: spec.hostname.")
		}
	})
}

// words returns a page as text, with single spaces between its words.
func (w *world) words(path string) string {
	return strings.Join(strings.Fields(show(w.page, path)), " ")
}

// An object has no record before its first run, but the page finds it in the queue. A search also
// shows the hang that the object waits behind.
func TestPageOfAnObjectBehindAHangingWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startHangingWorker(t, controller.Options{})
		w.Put(ownedPod("behind"))
		w.Put(ownedPod("other"))
		time.Sleep(time.Second)

		expect.Contains(t, "the object's page", w.words("backlog/default/behind"), "State: waits for a worker.")
		expect.Contains(t, "JSON", w.words("?q=behind&format=json"), `"name": "default/behind"`)
		for _, path := range []string{"?q=BEHIND", "backlog?q=behind"} {
			page := w.words(path)
			expect.Contains(t, path, page, "default/behind waits for a worker")
			expect.Contains(t, path, page, "default/pod-0 backlog running for")
			expect.Equal(t, path+" lists another queued object", strings.Contains(page, "default/other"), false)
		}
	})
}

// client-go's queue cannot be searched, so the page can only say that the object may be in it.
func TestObjectBehindAHangingWorkerInAPlainQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startHangingWorker(t, controller.Options{UsePriorityQueue: new(false)})
		w.Put(ownedPod("behind"))
		time.Sleep(time.Second)

		for _, path := range []string{"?q=behind", "backlog/default/behind"} {
			expect.Contains(t, path, w.words(path), "may be waiting in the queue, with 1 of 1 worker busy")
			expect.Contains(t, path, w.words(path), "default/pod-0 backlog running for")
		}
	})
}

// A search lists each object once, and only counts those in the queue beyond the first hundred.
func TestSearchOfALongQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startHangingWorker(t, controller.Options{})
		w.editPod("pod-0", "spec.hostname", "queued again")
		for i := range 130 {
			w.Put(ownedPod(fmt.Sprint("pod-new-", i)))
		}
		time.Sleep(time.Second)

		page := w.words("?q=pod")

		expect.Equal(t, "objects that wait for a worker", strings.Count(page, "waits for a worker"), 100)
		expect.Contains(t, "page", page, `The queue has 30 more with "pod" in their names.`)
	})
}

// A hang ends the loop of its own object, and those of the objects that wait behind it. Neither a
// further edit nor the end of the hang brings them back.
func TestHangAfterALoopIsNoLoop(t *testing.T) {
	for _, workers := range []int{1, 2} {
		t.Run(fmt.Sprint(workers, " workers"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkHangAfterALoop(t, workers) })
		})
	}
}

func checkHangAfterALoop(t *testing.T, workers int) {
	const pods = 3
	w := newWorld(t)
	w.enableDebugPage()
	w.putPods(pods)
	var isFixed atomic.Bool
	release := make(chan struct{})
	work := func(ctx context.Context, pod *corev1.Pod) (reconcile.Result, error) {
		switch {
		case pod.Spec.Hostname == "hang":
			select {
			case <-release:
			case <-ctx.Done():
			}
		case !isFixed.Load():
			return w.writeMessage(ctx, pod, now())
		}
		return reconcile.Result{RequeueAfter: time.Second}, nil // keeps a second worker going
	}
	w.addPodControllerWith(controller.Options{MaxConcurrentReconciles: workers}, work)
	defer w.start()()
	requireNoLoop := func(when string) {
		t.Helper()
		if page := w.words(""); strings.Contains(page, "in a loop") {
			t.Errorf("%s, the page shows a loop: %s", when, page)
		}
		requireGauge(t, "backlog", when, "0")
	}

	time.Sleep(3 * twoPeriods)
	requireGauge(t, "backlog", "before the hang", fmt.Sprint(pods))

	w.editPod("pod-0", "spec.hostname", "hang")
	time.Sleep(time.Second)
	isFixed.Store(true)
	time.Sleep(time.Minute)
	requireNoLoop("during the hang")

	w.editPod("pod-0", "spec.hostname", "fixed")
	time.Sleep(time.Second)
	expect.Contains(t, "page after an edit", w.words(""), "default/pod-0 backlog running for")
	requireNoLoop("after an edit")

	close(release)
	time.Sleep(time.Second)
	requireNoLoop("after the hang")
}

// An idle controller has nothing in its queue, so the page must not send the reader there.
func TestPageOfAnObjectThatAnIdleControllerHasNotSeen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.enableDebugPage()
		w.putPods(1)
		w.addPodController(func(context.Context, *corev1.Pod) (reconcile.Result, error) { return reconcile.Result{}, nil })
		defer w.start()()
		time.Sleep(time.Second)

		page := show(w.page, "backlog/default/unknown")

		expect.Contains(t, "page", page, "has no record of")
		expect.Equal(t, "the page mentions the queue", strings.Contains(page, "queue"), false)
	})
}
