// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/replicaset/reconciler"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// An example is the ReplicaSet example on a simulated cluster, as make run starts it.
type example struct {
	user client.Client
	page *debugpage.Page

	// While a test holds statusWrites, a reconcile cannot finish.
	statusWrites sync.Mutex
}

// gatedClient waits for a lock before each write of a status.
type gatedClient struct {
	client.Client
	gate *sync.Mutex
}

func (c gatedClient) Status() client.SubResourceWriter {
	c.gate.Lock()
	defer c.gate.Unlock()
	return c.Client.Status()
}

func startExample(t *testing.T) *example {
	config := harness.Start(t, &envtest.Environment{Cluster: true, WithoutControllers: []string{"replicaset"}})
	scheme := runtime.NewScheme()
	must(t, appsv1.AddToScheme(scheme), corev1.AddToScheme(scheme))
	user, err := client.New(config, client.Options{Scheme: scheme})
	must(t, err)
	mgr, err := manager.New(config, manager.Options{
		Scheme: scheme, Logger: logr.Discard(), Metrics: metricsserver.Options{BindAddress: "0"}, PprofBindAddress: "127.0.0.1:0",
	})
	must(t, err)

	e := &example{user: user, page: mgr.GetControllerOptions().DebugPage}
	r := &reconciler.ReplicaSet{Client: gatedClient{mgr.GetClient(), &e.statusWrites}, Live: mgr.GetAPIReader(), Scheme: scheme}
	must(t, r.SetupWithManager(mgr))

	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	t.Cleanup(func() {
		stop()
		must(t, <-ended)
	})
	return e
}

// create creates a namespace with the given labels, and in it the ReplicaSet "web".
func (e *example) create(t *testing.T, namespace string, labels map[string]string, replicas int32) *appsv1.ReplicaSet {
	app := map[string]string{"app": "web"}
	rs := &appsv1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "web", Labels: app},
		Spec: appsv1.ReplicaSetSpec{
			Replicas: &replicas,
			Selector: &metav1.LabelSelector{MatchLabels: app},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: app},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "example.com/web:1"}}},
			},
		},
	}
	must(t, e.user.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace, Labels: labels}}))
	must(t, e.user.Create(t.Context(), rs))
	return rs
}

func (e *example) patch(t *testing.T, rs *appsv1.ReplicaSet, patch string) {
	must(t, e.user.Patch(t.Context(), rs, client.RawPatch(types.MergePatchType, []byte(patch))))
}

func (e *example) scale(t *testing.T, rs *appsv1.ReplicaSet, replicas int) {
	e.patch(t, rs, fmt.Sprintf(`{"spec":{"replicas":%d}}`, replicas))
}

// awaitPods waits until the namespace of rs has exactly n pods, which are all running.
func (e *example) awaitPods(t *testing.T, rs *appsv1.ReplicaSet, n int) []corev1.Pod {
	var pods corev1.PodList
	harness.Within(t, 2*patience, fmt.Sprint(n, " pods are running"), func() bool {
		must(t, e.user.List(t.Context(), &pods, client.InNamespace(rs.Namespace)))
		isPending := func(p corev1.Pod) bool { return p.Status.Phase != corev1.PodRunning }
		return len(pods.Items) == n && !slices.ContainsFunc(pods.Items, isPending)
	})
	return pods.Items
}

// awaitStatus waits until the status of rs says that all its pods are available.
func (e *example) awaitStatus(t *testing.T, rs *appsv1.ReplicaSet) {
	harness.Within(t, 2*patience, "the status is current and the controller is idle", func() bool {
		must(t, e.user.Get(t.Context(), client.ObjectKeyFromObject(rs), rs))
		record := e.record(t, rs)
		return rs.Status.ObservedGeneration == rs.Generation && rs.Status.AvailableReplicas == *rs.Spec.Replicas &&
			record.RunningSince.IsZero() && record.NextRun.IsZero()
	})
}

// show returns the page of rs as text.
func (e *example) show(rs *appsv1.ReplicaSet, query string) string {
	answer := httptest.NewRecorder()
	e.page.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, debugpage.Path+"replicaset/"+rs.Namespace+"/web"+query, nil))
	return answer.Body.String()
}

func (e *example) record(t *testing.T, rs *appsv1.ReplicaSet) (o debugpage.Object) {
	must(t, json.Unmarshal([]byte(e.show(rs, "?format=json")), &o))
	return o
}

// awaitScalings waits until the record of rs has n runs with spec.replicas among their causes.
func (e *example) awaitScalings(t *testing.T, rs *appsv1.ReplicaSet, n int) {
	isScaling := func(c debugpage.Cause) bool { return slices.Contains(c.Fields, "spec.replicas") }
	harness.Eventually(t, "runs with spec.replicas", func() error {
		runs := slices.DeleteFunc(e.record(t, rs).Runs, func(r debugpage.Run) bool { return !slices.ContainsFunc(r.Causes, isScaling) })
		if len(runs) != n {
			return fmt.Errorf("got %d, want %d:\n%s", len(runs), n, e.show(rs, ""))
		}
		return nil
	})
}

// The events of many pods must not push the user's change off the page.
func TestPageKeepsTheChangesOfAReplicaSet(t *testing.T) {
	e := startExample(t)
	rs := e.create(t, "scaled", nil, 3)
	firstPods := e.awaitPods(t, rs, 3)
	e.awaitStatus(t, rs)

	t.Run("a change during a run is among the causes of the next", func(t *testing.T) {
		func() {
			e.statusWrites.Lock()
			defer e.statusWrites.Unlock()
			e.scale(t, rs, 100)
			e.awaitPods(t, rs, 100)
			// With the events of the pods, these edits make more causes than a queue keeps without the page.
			e.patch(t, rs, `{"metadata":{"labels":{"first":"edit"}}}`)
			e.patch(t, rs, `{"metadata":{"labels":{"second":"edit"}}}`)
			e.scale(t, rs, 102)
		}()
		e.awaitStatus(t, rs)

		e.awaitScalings(t, rs, 2)
	})

	t.Run("all=1 names each pod", func(t *testing.T) {
		page := e.show(rs, "?all=1")

		for _, pod := range e.awaitPods(t, rs, 102) {
			if !slices.ContainsFunc(firstPods, func(p corev1.Pod) bool { return p.Name == pod.Name }) {
				expect.Contains(t, "page", page, pod.Name)
			}
		}
		expect.Equal(t, "the page has dropped names", strings.Contains(page, "create other"), false)
	})

	t.Run("a run with deletions outlasts the runs that follow it", func(t *testing.T) {
		e.scale(t, rs, 5)
		e.awaitPods(t, rs, 5)
		e.awaitStatus(t, rs)

		e.awaitScalings(t, rs, 3)
		var deletions int
		for _, run := range e.record(t, rs).Runs {
			deletions += len(slices.DeleteFunc(run.Writes, func(w debugpage.Write) bool { return w.Verb != "delete" }))
		}
		expect.Equal(t, "named deletions", deletions, 102-5)
	})

	t.Run("a label and an annotation each get a row", func(t *testing.T) {
		edits := []struct{ patch, field string }{
			{patch: `{"metadata":{"labels":{"team":"a"}}}`, field: "metadata.labels.team"},
			{patch: `{"metadata":{"annotations":{"note":"b"}}}`, field: "metadata.annotations"},
		}
		for _, edit := range edits {
			e.patch(t, rs, edit.patch)

			harness.Within(t, patience, "the latest row starts with a run for "+edit.field, func() bool {
				runs := e.record(t, rs).Runs
				latest, page := runs[len(runs)-1], e.show(rs, "")
				return strings.Contains(page, edit.field) && strings.Contains(page, "\n"+latest.Start.Local().Format("15:04:05.000"))
			})
		}
	})
}

// The page has the whole error of a refused pod, and one entry for its retries.
func TestPageHasTheWholeErrorOfARefusedPod(t *testing.T) {
	e := startExample(t)
	rs := e.create(t, "strict", map[string]string{"pod-security.kubernetes.io/enforce": "restricted"}, 1)

	var retries debugpage.Run
	harness.Within(t, patience, "three retries are merged", func() bool {
		for _, retries = range e.record(t, rs).Runs {
			if retries.Count >= 3 && strings.Contains(retries.Error, "PodSecurity") {
				return true
			}
		}
		return false
	})

	for _, violation := range []string{"allowPrivilegeEscalation=false", `capabilities.drop=["ALL"]`, "runAsNonRoot=true", "RuntimeDefault"} {
		expect.Contains(t, "error", retries.Error, violation)
	}
	expect.Contains(t, "page", e.show(rs, ""), "create Pod web-*")
}

// A person's edit of a pod stays on the page, and stands out from what the scheduler and the kubelet
// do to the other pods.
func TestEditOfAPodStandsOut(t *testing.T) {
	e := startExample(t)
	rs := e.create(t, "edited", nil, 3)
	pod := &e.awaitPods(t, rs, 3)[0]
	e.awaitStatus(t, rs)

	must(t, e.user.Patch(t.Context(), pod, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"annotations":{"note":"a"}}}`))))
	harness.Within(t, patience, "the edit is recorded", func() bool { return strings.Contains(e.show(rs, ""), "metadata.annotations") })
	for _, replicas := range []int{40, 3} {
		e.scale(t, rs, replicas)
		e.awaitPods(t, rs, replicas)
		e.awaitStatus(t, rs)
	}

	server := httptest.NewServer(e.page)
	defer server.Close()
	browser := startChromium(t)
	browser.open(t, server.URL+debugpage.Path+"replicaset/edited/web")
	browser.screenshot(t, "runs")

	const boldCauses = `[...document.querySelectorAll('td[data-column=Cause] span')]
		.filter(e => getComputedStyle(e).fontWeight > 500).map(e => e.innerText).join('\n')`
	// If the ReplicaSet was created before the controller had listed it, its first cause is "start".
	got := strings.TrimSuffix(browser.eval(t, boldCauses), "\ncreated ReplicaSet")
	expect.Equal(t, "bold causes", strings.Split(got, "\n"), []string{
		"updated ReplicaSet: spec.replicas",
		"updated ReplicaSet: spec.replicas",
		"updated Pod " + pod.Name + ": metadata.annotations",
	})
}
