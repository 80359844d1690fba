// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// startHangingWorker returns a world whose only worker has hung for a minute, since an edit of the
// Pod "pod-0".
func startHangingWorker(t *testing.T) *world {
	w := newWorld(t)
	w.enableDebugPage()
	w.putPods(1)
	w.addPodController(func(ctx context.Context, pod *corev1.Pod) (reconcile.Result, error) {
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
		w := startHangingWorker(t)

		for _, path := range []string{"", "backlog/default/pod-0"} {
			expect.Contains(t, "page /"+path, show(w.page, path), "Cause of this run: updated Pod: spec.hostname.")
		}
	})
}

// The page has no record of an object before its first run, although its event has arrived.
func TestPageOfAnObjectBehindAHangingWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startHangingWorker(t)
		w.Put(ownedPod("behind"))
		time.Sleep(time.Second)

		page := show(w.page, "backlog/default/behind")

		expect.Contains(t, "page", page, "may be waiting in the queue, with 1 of 1 worker busy")
	})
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
