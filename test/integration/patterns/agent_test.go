// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// These tests run patterns.Agent, a controller with one process on each node. All agents watch the
// same Trace, which selects pods, and each reports in its own entry of the Trace's status.

// node stands in for the machine on which an agent runs.
type node struct {
	name         string
	cache        client.Reader // the agent's cache
	isBroken     atomic.Bool   // makes setPods fail
	statusWrites atomic.Int64

	mu   sync.Mutex
	pods []string // the names from the last call of setPods
}

// setPods is called by the agent with the pods that are to be traced.
func (n *node) setPods(_ context.Context, _ types.NamespacedName, pods []corev1.Pod) error {
	if n.isBroken.Load() {
		return errors.New("the kernel is too old")
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pods = podNames(pods)
	return nil
}

// checkTraced returns an error unless exactly these pods are traced.
func (n *node) checkTraced(pods ...string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return checkStrings(n.pods, pods)
}

func podNames(pods []corev1.Pod) (names []string) {
	for _, pod := range pods {
		names = append(names, pod.Name)
	}
	return names
}

// startAgent runs the agent of a node until the test ends.
func startAgent(t *testing.T, namespace string, n *node) {
	options := optionsFor(namespace)
	patterns.CacheOneNode(&options, n.name)
	observe := countRequests(&n.statusWrites, http.MethodPatch, "traces")
	startManager(t.Context(), t, options, observe, func(mgr ctrl.Manager) error {
		n.cache = mgr.GetCache()
		agent := &patterns.Agent{Client: mgr.GetClient(), Node: n.name, SetPods: n.setPods}
		return agent.SetupWithManager(mgr)
	})
}

// awaitReports waits until the status has exactly these entries for the current generation. Each
// is written as "node reason message".
func awaitReports(t *testing.T, trace *api.Trace, reports ...string) {
	t.Helper()
	harness.Eventually(t, "all agents report", func() error {
		harness.Must(t, reload(t, trace))
		var got []string
		for _, entry := range trace.Status.Nodes {
			if entry.ObservedGeneration == trace.Generation {
				got = append(got, strings.TrimSpace(entry.Name+" "+entry.Reason+" "+entry.Message))
			}
		}
		slices.Sort(got)
		return checkStrings(got, reports)
	})
}

// One agent's status write must not make the others write again, or they would never stop.
func TestAgentsSettle(t *testing.T) {
	t.Parallel()
	trace := &api.Trace{ObjectMeta: objectMeta(createNamespace(t), "web"), Spec: api.TraceSpec{App: "web"}}
	create(t, trace)

	healthy := []*node{{name: "a"}, {name: "b"}, {name: "c"}, {name: "d"}}
	for _, n := range healthy {
		startAgent(t, trace.Namespace, n)
	}
	broken := &node{name: "e"}
	broken.isBroken.Store(true)
	startAgent(t, trace.Namespace, broken)
	awaitReports(t, trace,
		"a Reconciled", "b Reconciled", "c Reconciled", "d Reconciled", "e Retrying the kernel is too old")

	// The retries of the broken agent change nothing.
	settledVersion, writesBefore := trace.ResourceVersion, broken.statusWrites.Load()
	harness.Within(t, harness.Timeout, "the broken agent retries twice", func() bool {
		return broken.statusWrites.Load() >= writesBefore+2
	})
	harness.Must(t, reload(t, trace))
	expect.Equal(t, "resourceVersion after the retries", trace.ResourceVersion, settledVersion)

	// Each agent sees this change after the reports of the others. So if those reports caused
	// extra writes, the count below includes them.
	broken.isBroken.Store(false)
	mergePatch(t, trace, `{"spec":{"app":"shop"}}`)
	awaitReports(t, trace, "a Reconciled", "b Reconciled", "c Reconciled", "d Reconciled", "e Reconciled")
	for _, n := range healthy {
		harness.Eventually(t, n.name+" has written once for each generation", func() error {
			return checkEqual(n.statusWrites.Load(), 2)
		})
	}
}

// An agent caches and traces only the pods of its own node.
func TestAgentCachesOneNode(t *testing.T) {
	t.Parallel()
	trace := &api.Trace{ObjectMeta: objectMeta(createNamespace(t), "web"), Spec: api.TraceSpec{App: "web"}}
	n := &node{name: "node-1"} // a simulated cluster has it
	create(t, trace)
	startAgent(t, trace.Namespace, n)
	awaitReports(t, trace, "node-1 Reconciled")

	for _, place := range []struct{ pod, node string }{
		{pod: "far", node: "node-2"},
		{pod: "near", node: "node-1"},
	} {
		pod := &corev1.Pod{ObjectMeta: objectMeta(trace.Namespace, place.pod), Spec: podSpec()}
		pod.Labels, pod.Spec.NodeName = map[string]string{"app": "web"}, place.node
		create(t, pod)
	}

	harness.Eventually(t, "the pod is traced", func() error { return n.checkTraced("near") })
	var cached corev1.PodList
	harness.Must(t, n.cache.List(t.Context(), &cached))
	expect.Equal(t, "cached pods", podNames(cached.Items), []string{"near"})

	harness.Must(t, live.Delete(t.Context(), trace))
	harness.Eventually(t, "no pod is traced", func() error { return n.checkTraced() })
}
