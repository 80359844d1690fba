// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"flag"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests limit the work that a List does in a large cache. They use a fake clock.
// startWithUnrelatedObjects fills a cache with ConfigMaps whose label and indexed field "node" have
// the value "elsewhere".

var cachedPods = flag.Int("pods", 1000, "the number of cached pods in TestCostOfALateWatch")

// countingSelector counts the objects that a List examines.
type countingSelector struct {
	labels.Selector
	// examined is a pointer, because the cache recognizes a paged List by the printed value of its
	// selector, which must not change between pages.
	examined *atomic.Int64
}

func (s countingSelector) Matches(set labels.Labels) bool {
	s.examined.Add(1)
	return s.Selector.Matches(set)
}

// A List with several conditions searches the index that has the fewest matches.
func TestListUsesTheBestIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := startWithUnrelatedObjects(t, cache.Options{}, 500)
		// Selectors are sorted by key. One rare label comes before "node", and one after it.
		rare := configMapOnNode("rare", "elsewhere")
		rare.Labels["a"] = "rare"
		rare.Labels["z"] = "rare"
		r.mustCreate(rare)
		time.Sleep(time.Second)

		for _, text := range []string{"a=rare,node=elsewhere", "node=elsewhere,z=rare"} {
			counter := countingSelector{Selector: selector(text), examined: new(atomic.Int64)}
			byLabels := &client.ListOptions{LabelSelector: counter}

			r.wantListed([]string{"a/rare"}, byLabels)
			r.wantListed([]string{"a/rare"}, byLabels, client.MatchingFields{"node": "elsewhere"})

			expect.Equal(t, text+": objects examined by two Lists", counter.examined.Load(), 2)
		}
	})
}

// A page must not examine all objects again, even if the cache changes between pages.
func TestPagingIsLinear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const objects = 500
		const maxExamined = 4 * objects // a full scan for each page would examine 50 * objects
		r, _ := startWithUnrelatedObjects(t, cache.Options{}, objects)
		counter := countingSelector{Selector: selector("node"), examined: new(atomic.Int64)}

		var page corev1.ConfigMapList
		listed := 0
		for listed == 0 || page.Continue != "" {
			nextPage := &client.ListOptions{LabelSelector: counter, Limit: 10, Continue: page.Continue}
			r.must(r.client.List(t.Context(), &page, nextPage))
			listed += len(page.Items)

			r.mustPatch(&page.Items[0], `{"data":{"seen":"yes"}}`)
			time.Sleep(time.Second)
		}

		expect.Equal(t, "listed objects", listed, objects)
		if got := counter.examined.Load(); got > maxExamined {
			t.Errorf("all pages together examined %d objects, want at most %d", got, maxExamined)
		}
	})
}

// While the watch is late, the cache asks the server in order to show a client its own writes. Even
// for busy workers, that must transfer less than one list of all pods. Use -v to see the figures.
func TestCostOfALateWatch(t *testing.T) {
	byLabel := func(owner string) client.ListOption { return client.MatchingLabels{"owner": owner} }
	byIndex := func(owner string) client.ListOption { return client.MatchingFields{"owner": owner} }
	type testCase struct {
		lag     time.Duration
		ownedBy func(owner string) client.ListOption
	}
	tests := map[string]testCase{
		"prompt watch, by label": {lag: 0, ownedBy: byLabel},
		"late watch, by index":   {lag: time.Second, ownedBy: byIndex},
	}
	if !testing.Short() {
		tests["prompt watch, by index"] = testCase{lag: 0, ownedBy: byIndex}
		tests["late watch, by label"] = testCase{lag: time.Second, ownedBy: byLabel}
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		r, traffic, fullListBytes := startWithPods(t)
		traffic.delayEvents(tc.lag)

		reads := createAndListPods(r, tc.ownedBy)

		share := float64(traffic.bytes.Load()) / float64(fullListBytes)
		t.Logf("%d reads, %d requests, %.2f of a full list", reads, traffic.requests.Load(), share)
		wantBelow(t, "transferred share of a full list", share, 1)
		if tc.lag == 0 {
			expect.Equal(t, "transferred share with a prompt watch", share, 0)
		}
	})
}

// createAndListPods runs ten workers that repeatedly create a pod and list all of theirs. They run
// for one minute per 20,000 cached pods. It returns the number of Lists.
func createAndListPods(r *rig, ownedBy func(owner string) client.ListOption) int64 {
	end := time.Now().Add(time.Minute * time.Duration(*cachedPods) / 20_000)
	var workers sync.WaitGroup
	var reads atomic.Int64
	for worker := range 10 {
		owner := fmt.Sprint("w", worker)
		workers.Go(func() {
			for created := 1; time.Now().Before(end); created++ {
				r.mustCreate(podOf(owner, created))

				var list corev1.PodList
				r.must(r.client.List(r.Context(), &list, client.InNamespace("a"), ownedBy(owner)))
				expect.Equal(r.T, "pods of "+owner, len(list.Items), created)

				reads.Add(1)
				time.Sleep(200 * time.Millisecond) // the fake clock advances only while all wait
			}
		})
	}
	workers.Wait()
	return reads.Load()
}

// startWithPods starts a cache of pods with the index "owner". The traffic counters start at zero.
func startWithPods(t *testing.T) (r *rig, tr *traffic, fullListBytes int64) {
	r = prepare(t, cache.Options{})
	for i := range *cachedPods {
		r.server.Put(podOf("others", i))
	}
	tr = r.measure()
	indexByOwner := func(obj client.Object) []string { return []string{obj.GetLabels()["owner"]} }
	r.must(r.cache.IndexField(t.Context(), &corev1.Pod{}, "owner", indexByOwner))
	r.start()

	r.must(r.live.List(t.Context(), &corev1.PodList{}))
	fullListBytes = tr.bytes.Swap(0)
	tr.requests.Store(0)
	return r, tr, fullListBytes
}

func podOf(owner string, number int) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "a",
			Name:      fmt.Sprint(owner, "-", number),
			Labels:    map[string]string{"app": "web", "owner": owner},
		},
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "web"}}},
	}
}
