// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"weak"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A pod can change again before its previous version has reached the store. Even then, no version
// stays decoded once the handlers have seen it.
func TestBurstOfUpdatesLeavesNothingDecoded(t *testing.T) {
	pods := 1500
	if testing.Short() {
		pods = 100
	}

	synctest.Test(t, func(t *testing.T) {
		const updatesPerPod = 4
		r := start(t, packAsProtobuf)
		for i := range pods {
			r.server.Put(podInStep(i, 0))
		}
		var seen []weak.Pointer[corev1.Pod]
		r.handle(r.informer(&corev1.Pod{}), toolscache.ResourceEventHandlerFuncs{
			UpdateFunc: func(oldObj, newObj any) {
				seen = append(seen, weak.Make(oldObj.(*corev1.Pod)), weak.Make(newObj.(*corev1.Pod)))
			},
		})
		synctest.Wait()

		r.server.Hold("pods")
		for i := range pods {
			for step := range updatesPerPod {
				r.server.Put(podInStep(i, step+1))
			}
		}
		heapBefore := liveHeapBytes()
		r.server.Release("pods")
		synctest.Wait()
		growth := liveHeapBytes() - heapBefore

		stillDecoded := map[*corev1.Pod]bool{}
		for _, pointer := range seen {
			if pod := pointer.Value(); pod != nil {
				stillDecoded[pod] = true
			}
		}
		t.Logf("%d pods: %d versions are still decoded, and the heap grew by %d kB", pods, len(stillDecoded), growth/1000)
		expect.Equal(t, "updates", len(seen)/2, pods*updatesPerPod)
		expect.Equal(t, "versions that are still decoded", len(stillDecoded), 0)
	})
}

// podInStep returns a pod whose status differs for each step.
func podInStep(number, step int) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: fmt.Sprint("pod-", number)},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "web"}}},
		Status:     corev1.PodStatus{Message: fmt.Sprint("step ", step)},
	}
}

func liveHeapBytes() int64 {
	runtime.GC()
	runtime.GC() // a sync.Pool survives one collection
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
