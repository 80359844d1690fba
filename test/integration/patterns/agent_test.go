// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// node is a node with its agent.
type node struct {
	name     string
	cache    client.Reader
	isBroken atomic.Bool
	applies  atomic.Int64

	mu   sync.Mutex
	pods []string // that are traced
}

func (n *node) setPods(_ context.Context, _ types.NamespacedName, pods []corev1.Pod) error {
	if n.isBroken.Load() {
		return errors.New("the kernel is too old")
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pods = podNames(pods)
	return nil
}

func (n *node) traces(pods ...string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return want(n.pods, pods)
}

func podNames(pods []corev1.Pod) (names []string) {
	for _, pod := range pods {
		names = append(names, pod.Name)
	}
	return names
}

func startAgent(t *testing.T, namespace string, n *node) {
	options := optionsFor(namespace)
	patterns.CacheOneNode(&options, n.name)
	run(t.Context(), t, options, counting(&n.applies, http.MethodPatch, "traces"), func(mgr ctrl.Manager) error {
		n.cache = mgr.GetCache()
		return (&patterns.Agent{Client: mgr.GetClient(), Node: n.name, SetPods: n.setPods}).SetupWithManager(mgr)
	})
}

func awaitReports(t *testing.T, trace *api.Trace, reports ...string) {
	t.Helper()
	harness.Eventually(t, "all agents report", func() error {
		harness.Must(t, read(t, trace))
		var got []string
		for _, entry := range trace.Status.Nodes {
			if entry.ObservedGeneration == trace.Generation {
				got = append(got, entry.Name+" "+entry.Reason+" "+entry.Message)
			}
		}
		slices.Sort(got)
		return want(got, reports)
	})
}

func TestAgentsSettle(t *testing.T) {
	t.Parallel()
	trace := &api.Trace{ObjectMeta: named(newNamespace(t), "web"), Spec: api.TraceSpec{App: "web"}}
	create(t, trace)
	var nodes []*node
	var reports []string
	for i := range 5 {
		nodes = append(nodes, &node{name: fmt.Sprint("agent-node-", i)})
		reports = append(reports, nodes[i].name+" Reconciled ")
	}
	broken := nodes[4]
	broken.isBroken.Store(true)
	for _, n := range nodes {
		startAgent(t, trace.Namespace, n)
	}
	awaitReports(t, trace, append(slices.Clone(reports[:4]), broken.name+" Retrying the kernel is too old")...)

	// The retries of the broken agent change nothing.
	settled, applies := trace.ResourceVersion, broken.applies.Load()
	harness.Within(t, harness.Timeout, "the broken agent retries", func() bool { return broken.applies.Load() >= applies+2 })
	harness.Must(t, read(t, trace))
	harness.Must(t, want(trace.ResourceVersion, settled))

	// Each agent gets this change after the reports of the others, so those would have started their reconciles by then.
	broken.isBroken.Store(false)
	merge(t, trace, `{"spec":{"app":"shop"}}`)
	awaitReports(t, trace, reports...)
	for _, n := range nodes[:4] {
		harness.Eventually(t, "one request for each generation", func() error { return want(n.applies.Load(), 2) })
	}
}

func TestAgentCachesOneNode(t *testing.T) {
	t.Parallel()
	trace := &api.Trace{ObjectMeta: named(newNamespace(t), "web"), Spec: api.TraceSpec{App: "web"}}
	n := &node{name: "node-1"} // a simulated cluster has it
	create(t, trace)
	startAgent(t, trace.Namespace, n)
	awaitReports(t, trace, "node-1 Reconciled ")
	for _, place := range []struct{ pod, node string }{{"far", "node-2"}, {"near", "node-1"}} {
		pod := &corev1.Pod{ObjectMeta: named(trace.Namespace, place.pod), Spec: podSpec()}
		pod.Labels, pod.Spec.NodeName = map[string]string{"app": "web"}, place.node
		create(t, pod)
	}
	harness.Eventually(t, "the pod is traced", func() error { return n.traces("near") })
	var cached corev1.PodList
	harness.Must(t, n.cache.List(t.Context(), &cached))
	harness.Must(t, want(podNames(cached.Items), []string{"near"}))

	harness.Must(t, live.Delete(t.Context(), trace))
	harness.Eventually(t, "no pod is traced", func() error { return n.traces() })
}
