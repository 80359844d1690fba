// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The response to an eviction does not say what became of the pod. A List after the drain of a node
// must show all evictions, but while the watch works, it must not ask the server about each pod.
func TestListAfterManyEvictions(t *testing.T) {
	const evicted, remaining, maxRequests = 110, 200, 10
	type testCase struct{ podsChange, watchIsStuck, wantFewRequests bool }
	cases := map[string]testCase{
		"pods keep changing": {podsChange: true, wantFewRequests: true},
		"the watch is stuck": {podsChange: true, watchIsStuck: true},
		"no pod changes":     {},
	}
	runCases(t, cases, func(t *testing.T, tc testCase) {
		r := start(t, cache.Options{})
		for i := range remaining + evicted {
			r.server.Put(podInStep(i, 0))
		}
		r.informer(&corev1.Pod{})
		r.serveEvictionsAndDelayLists(50 * time.Millisecond)
		if tc.watchIsStuck {
			r.server.Hold("pods")
		}
		for i := range evicted {
			r.must(r.client.SubResource("eviction").Create(t.Context(), podInStep(remaining+i, 0), &policyv1.Eviction{}))
		}
		r.advanceServerVersion()
		synctest.Wait()
		if tc.podsChange {
			go r.keepChangingAPod(220 * time.Millisecond)
		}

		var pods corev1.PodList
		got := r.costOf(func() { r.must(r.client.List(t.Context(), &pods)) })

		t.Logf("the List after %d evictions took %v, and sent %d requests", evicted, got.Wait, len(got.Lists))
		expect.Equal(t, "listed pods", len(pods.Items), remaining)
		if tc.wantFewRequests {
			wantBelow(t, "requests", len(got.Lists), maxRequests+1)
		}
	})
}

// serveEvictionsAndDelayLists makes the server remove evicted pods, and take some time for a list.
func (r *rig) serveEvictionsAndDelayLists(delay time.Duration) {
	r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
		if req.SubResource == "eviction" {
			r.server.Remove("pods", req.Namespace, req.Name)
			return servertest.Reply(http.StatusCreated, metav1.Status{
				TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"},
				Status:   metav1.StatusSuccess,
			}), nil
		}
		if req.Verb == servertest.List {
			time.Sleep(delay)
		}
		return serve()
	})
}

// keepChangingAPod updates the first pod until the test ends.
func (r *rig) keepChangingAPod(interval time.Duration) {
	for step := 1; ; step++ {
		select {
		case <-time.After(interval):
			r.server.Put(podInStep(0, step))
		case <-r.Context().Done():
			return
		}
	}
}
