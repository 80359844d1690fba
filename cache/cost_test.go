// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"flag"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
)

// countingSelector counts the objects that a List looks at.
type countingSelector struct {
	labels.Selector
	looks *atomic.Int64
}

func (s countingSelector) Matches(l labels.Labels) bool {
	s.looks.Add(1)
	return s.Selector.Matches(l)
}

func TestListUsesTheBestIndex(t *testing.T) {
	within(t, func(t *testing.T) {
		r, _ := startCrowded(t, cache.Options{}, 500)
		m := cmOn("m", "elsewhere")
		m.Labels["a"], m.Labels["z"] = "rare", "rare"
		r.must(r.client.Create(t.Context(), m))
		time.Sleep(time.Second)
		for _, text := range []string{"a=rare,node=elsewhere", "node=elsewhere,z=rare"} {
			counting := countingSelector{selector(text), new(atomic.Int64)}
			r.want(r.list(&client.ListOptions{LabelSelector: counting}), "[a/m]")
			r.want(r.list(&client.ListOptions{LabelSelector: counting}, client.MatchingFields{"node": "elsewhere"}), "[a/m]")
			r.want(counting.looks.Load(), 2)
		}
	})
}

func TestPagingIsLinear(t *testing.T) {
	within(t, func(t *testing.T) {
		r, _ := startCrowded(t, cache.Options{}, 500)
		counting, listed := countingSelector{selector("node"), new(atomic.Int64)}, 0
		for list := (&corev1.ConfigMapList{}); listed == 0 || list.Continue != ""; listed += len(list.Items) {
			r.must(r.client.List(t.Context(), list, &client.ListOptions{LabelSelector: counting, Limit: 10, Continue: list.Continue}))
			r.must(r.client.Patch(t.Context(), &list.Items[0], merge(`{"data":{"seen":"yes"}}`)))
			time.Sleep(time.Second)
		}
		r.want(listed, 500)
		if looks := counting.looks.Load(); looks > 4*500 {
			t.Errorf("50 pages have looked at %d objects", looks)
		}
	})
}

var pods = flag.Int("pods", 1000, "the number of cached pods in TestCostOfALateWatch")

// TestCostOfALateWatch has 10 workers create a pod and list its siblings, in virtual time: for a minute among 20,000 pods,
// and in proportion among fewer. With -v it prints what live reads transfer.
func TestCostOfALateWatch(t *testing.T) {
	for _, lag := range []time.Duration{0, time.Second} {
		for by, siblings := range map[string]func(string) client.ListOption{
			"label": func(owner string) client.ListOption { return client.MatchingLabels{"owner": owner} },
			"index": func(owner string) client.ListOption { return client.MatchingFields{"owner": owner} },
		} {
			if testing.Short() && (lag == 0) != (by == "label") {
				continue // each lag and each selector once
			}
			within(t, func(t *testing.T) {
				r, tr, fullList := startWithPods(t)
				tr.delayEvents(lag)
				end := time.Now().Add(time.Minute * time.Duration(*pods) / 20_000)
				var workers sync.WaitGroup
				var reads atomic.Int64
				for worker := range 10 {
					workers.Go(func() {
						for n, owner := 1, fmt.Sprint("w", worker); time.Now().Before(end); n++ {
							var list corev1.PodList
							r.must(r.client.Create(t.Context(), podOf(owner, n)), r.client.List(t.Context(), &list, client.InNamespace("a"), siblings(owner)))
							r.want(len(list.Items), n)
							reads.Add(1)
							time.Sleep(200 * time.Millisecond) // virtual time passes only while all wait
						}
					})
				}
				workers.Wait()
				share := float64(tr.bytes.Load()) / float64(fullList)
				t.Logf("by %s, events %v late: %d reads, %d requests, %.2f of a full list", by, lag, reads.Load(), tr.requests.Load(), share)
				wantBelow(r, "the share of a full list", share, 1)
				if lag == 0 {
					r.want(share, 0)
				}
			})
		}
	}
}

func startWithPods(t *testing.T) (r *rig, tr *traffic, bytesOfFullList int64) {
	r = prepare(t, cache.Options{})
	for n := range *pods {
		r.server.Put(podOf("others", n))
	}
	tr = r.measure()
	r.must(r.cache.IndexField(t.Context(), &corev1.Pod{}, "owner", func(o client.Object) []string { return []string{o.GetLabels()["owner"]} }))
	r.start()
	r.must(r.live.List(t.Context(), &corev1.PodList{}))
	tr.requests.Store(0)
	return r, tr, tr.bytes.Swap(0)
}

func podOf(owner string, n int) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: fmt.Sprint(owner, "-", n), Labels: map[string]string{"app": "web", "owner": owner}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "web"}}},
	}
}
