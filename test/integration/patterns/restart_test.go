// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A Restart is a workflow: it runs an optional Job, and then replaces the pods of a StatefulSet one
// by one. Its status stores the current phase.

const (
	phaseTimeout   = 10 * time.Minute // how long the example lets a phase wait
	restartJobName = "once-prepare"   // the Job of the Restart from newRestart
)

// newStatefulSet returns the StatefulSet "db", whose controller replaces only deleted pods.
func newStatefulSet(namespace string, replicas int32) *appsv1.StatefulSet {
	labels := map[string]string{"app": "db"}
	return &appsv1.StatefulSet{ObjectMeta: objectMeta(namespace, "db"), Spec: appsv1.StatefulSetSpec{
		Replicas:            &replicas,
		Selector:            &metav1.LabelSelector{MatchLabels: labels},
		Template:            corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: podSpec()},
		PodManagementPolicy: appsv1.ParallelPodManagement,
		UpdateStrategy:      appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType},
	}}
}

// newRestart returns a Restart of the StatefulSet "db", without a Job.
func newRestart(namespace string) *api.Restart {
	return &api.Restart{ObjectMeta: objectMeta(namespace, "once"), Spec: api.RestartSpec{StatefulSet: "db"}}
}

// startRestartOperator runs the example's controller in a new manager.
func startRestartOperator(t *testing.T, namespace string, now clock.PassiveClock) (stop func()) {
	return startManager(t.Context(), t, optionsFor(namespace), nil, restartController(now))
}

// restartController returns a function that adds the example's controller to a manager.
func restartController(now clock.PassiveClock) func(ctrl.Manager) error {
	return func(mgr ctrl.Manager) error {
		r := &patterns.RestartReconciler{Client: jobSimulator{mgr.GetClient()}, Clock: now}
		return r.SetupWithManager(mgr)
	}
}

// podHistory follows every change of the pods of StatefulSets in a namespace.
type podHistory struct {
	mu   sync.Mutex
	sets map[types.UID]*setHistory
}

// setHistory is the part of a podHistory for one StatefulSet.
type setHistory struct {
	ready     map[types.UID]bool // has an entry for every pod that has ever existed
	mostReady int                // the most pods that were ready at once
	mostDown  int                // the largest drop from mostReady
}

// podCounts are the expected numbers of pods of a StatefulSet.
type podCounts struct {
	created int // so far, including deleted pods
	ready   int // now
}

// watchPods records a podHistory until the test ends.
func watchPods(t *testing.T, namespace string) *podHistory {
	events, err := live.Watch(t.Context(), &corev1.PodList{}, client.InNamespace(namespace))
	harness.Must(t, err)

	h := &podHistory{sets: map[types.UID]*setHistory{}}
	var reader sync.WaitGroup
	reader.Go(func() {
		for event := range events.ResultChan() {
			if pod, ok := event.Object.(*corev1.Pod); ok && len(pod.OwnerReferences) > 0 {
				h.add(pod, event.Type == watch.Deleted)
			}
		}
	})
	t.Cleanup(func() {
		events.Stop()
		reader.Wait()
	})
	return h
}

func (h *podHistory) add(pod *corev1.Pod, isGone bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	owner := pod.OwnerReferences[0].UID
	if h.sets[owner] == nil {
		h.sets[owner] = &setHistory{ready: map[types.UID]bool{}}
	}
	set := h.sets[owner]

	isReady := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
	isDeleted := isGone || pod.DeletionTimestamp != nil
	set.ready[pod.UID] = isReady && !isDeleted

	set.mostReady = max(set.mostReady, set.readyNow())
	set.mostDown = max(set.mostDown, set.mostReady-set.readyNow())
}

func (s *setHistory) readyNow() (count int) {
	for _, isReady := range s.ready {
		if isReady {
			count++
		}
	}
	return count
}

// check returns an error if the counts differ from want, or if two pods were ever down at once.
func (h *podHistory) check(set *appsv1.StatefulSet, want podCounts) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	history := h.sets[set.UID]
	if history == nil {
		return fmt.Errorf("%s has had no pods", set.Name)
	}
	if history.mostDown > 1 {
		return fmt.Errorf("%d pods were down at once, want at most 1", history.mostDown)
	}
	if got := (podCounts{created: len(history.ready), ready: history.readyNow()}); got != want {
		return fmt.Errorf("got pods %+v, want %+v", got, want)
	}
	return nil
}

// await waits until check passes.
func (h *podHistory) await(t *testing.T, set *appsv1.StatefulSet, want podCounts) {
	t.Helper()
	harness.Eventually(t, "the pods of "+set.Name, func() error { return h.check(set, want) })
}

// createReadyStatefulSet creates "db" in a new namespace, and waits until its pods are ready.
func createReadyStatefulSet(t *testing.T, replicas int) (*appsv1.StatefulSet, *podHistory) {
	t.Helper()
	harness.Need(t, harness.Cluster)
	set := newStatefulSet(createNamespace(t), int32(replicas))
	pods := watchPods(t, set.Namespace)
	create(t, set)
	pods.await(t, set, podCounts{created: replicas, ready: replicas})
	return set, pods
}

// A Restart deletes each pod once, and only while the others are ready.
func TestAtMostOnePodIsDown(t *testing.T) {
	t.Parallel()
	set, pods := createReadyStatefulSet(t, 3)
	restart := newRestart(set.Namespace)
	create(t, restart)

	var deletions atomic.Int64
	observe := countRequests(&deletions, http.MethodDelete, "pods")
	startManager(t.Context(), t, optionsFor(set.Namespace), observe, restartController(clock.RealClock{}))

	awaitReadyReason(t, restart, &restart.Status.Conditions, "Reconciled")
	expect.Equal(t, "phase", restart.Status.Phase, "Succeeded")
	expect.Equal(t, "deleted pods", deletions.Load(), 3)
	pods.await(t, set, podCounts{created: 6, ready: 3})
}

// Even if the operator crashes after every write, it runs the Job once and replaces each pod once.
func TestNoStepIsRepeatedAfterAStop(t *testing.T) {
	t.Parallel()
	const replicas, maxCrashes = 2, 100
	set, pods := createReadyStatefulSet(t, replicas)
	restart := newRestart(set.Namespace)
	restart.Spec.Job = new(simulatedJob("complete"))
	create(t, restart)

	var jobsCreated, podsDeleted atomic.Int64
	for crashes := 0; !meta.IsStatusConditionTrue(restart.Status.Conditions, "Ready"); crashes++ {
		if crashes == maxCrashes {
			t.Fatalf("after %d writes, the restart is still in the phase %q", crashes, restart.Status.Phase)
		}
		crashAfterFirstWrite(t, set.Namespace,
			countRequests(&jobsCreated, http.MethodPost, "jobs"),
			countRequests(&podsDeleted, http.MethodDelete, "pods"))

		replaced := int(podsDeleted.Load())
		if replaced > replicas {
			t.Fatalf("a pod was replaced twice in the phase %s", restart.Status.Phase)
		}
		// Let the cluster replace a deleted pod, so that the next process could delete it again.
		pods.await(t, set, podCounts{created: replicas + replaced, ready: replicas})
		harness.Must(t, reload(t, restart))
	}

	expect.Equal(t, "phase", restart.Status.Phase, "Succeeded")
	expect.Equal(t, "created Jobs", jobsCreated.Load(), 1)
	harness.Must(t, pods.check(set, podCounts{created: 2 * replicas, ready: replicas}))
}

// crashAfterFirstWrite runs the operator until one write has succeeded. The observers see that
// write.
func crashAfterFirstWrite(t *testing.T, namespace string, observers ...observer) {
	t.Helper()
	ctx, crash := context.WithCancel(t.Context())
	defer crash()
	crashOnWrite := func(req *http.Request, res *http.Response) {
		isWrite := req.Method != http.MethodGet && !req.URL.Query().Has("dryRun")
		succeeded := res.StatusCode < http.StatusMultipleChoices
		if isWrite && succeeded {
			for _, observe := range observers {
				observe(req, res)
			}
			crash()
		}
	}

	stop := startManager(ctx, t, optionsFor(namespace), crashOnWrite, restartController(clock.RealClock{}))
	harness.Within(t, harness.Timeout, "the operator writes", func() bool { return ctx.Err() != nil })
	stop()
}

// If three replacements of a pod do not become ready, the Restart fails for good.
func TestFailedRestartStaysFailed(t *testing.T) {
	t.Parallel()
	now := clocktesting.NewFakeClock(time.Now())
	set, pods := createReadyStatefulSet(t, 2)
	mergePatch(t, set, `{"spec":{"template":{"metadata":{"annotations":{"wherry.dev/simulate":"not-ready"}}}}}`)
	harness.Eventually(t, "the StatefulSet has its new template", func() error {
		harness.Must(t, reload(t, set))
		return checkEqual(set.Status.ObservedGeneration, set.Generation)
	})

	restart := newRestart(set.Namespace)
	create(t, restart)
	stop := startRestartOperator(t, set.Namespace, now)
	for attempt := 1; attempt <= 3; attempt++ {
		harness.Eventually(t, "the next attempt", func() error {
			harness.Must(t, reload(t, restart))
			return checkEqual(restart.Status.Attempts, attempt)
		})
		pods.await(t, set, podCounts{created: 2 + attempt, ready: 1})

		// Let the attempt time out. A new process is sure to have the new pod in its cache, and
		// must find the deadline and the attempts in the status.
		stop()
		now.Step(phaseTimeout + time.Minute)
		stop = startRestartOperator(t, set.Namespace, now)
	}
	awaitReadyReason(t, restart, &restart.Status.Conditions, "RestartFailed")
	stop()

	// Even if the pod recovers, a new process comes to the same result.
	mergePatch(t, &corev1.Pod{ObjectMeta: objectMeta(set.Namespace, "db-0")}, `{"metadata":{"annotations":null}}`)
	pods.await(t, set, podCounts{created: 5, ready: 2})
	clearConditions := client.RawPatch(types.MergePatchType, []byte(`{"status":{"conditions":null}}`))
	harness.Must(t, live.Status().Patch(t.Context(), restart, clearConditions))
	startRestartOperator(t, set.Namespace, now)

	awaitReadyReason(t, restart, &restart.Status.Conditions, "RestartFailed")
	stalled := meta.FindStatusCondition(restart.Status.Conditions, "Stalled")
	expect.Equal(t, "message", stalled.Message, "pod db-0 is not ready after 3 attempts")
	harness.Must(t, pods.check(set, podCounts{created: 5, ready: 2}))
}

// While another pod is not ready, a Restart deletes nothing. It fails when the phase times out.
func TestRestartWaitsForTheOtherPods(t *testing.T) {
	t.Parallel()
	now := clocktesting.NewFakeClock(time.Now().Truncate(time.Second)) // a status has whole seconds
	set, pods := createReadyStatefulSet(t, 2)
	otherPod := &corev1.Pod{ObjectMeta: objectMeta(set.Namespace, "db-1")}
	mergePatch(t, otherPod, `{"metadata":{"annotations":{"wherry.dev/simulate":"not-ready"}}}`)
	pods.await(t, set, podCounts{created: 2, ready: 1})
	restart := newRestart(set.Namespace)
	create(t, restart)

	r := &patterns.RestartReconciler{Client: live, Clock: now}
	result, err := r.Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(restart)})
	harness.Must(t, err)
	expect.Equal(t, "RequeueAfter", result.RequeueAfter, phaseTimeout)
	awaitReadyReason(t, restart, &restart.Status.Conditions, "PodsNotReady")

	now.Step(phaseTimeout)
	startRestartOperator(t, set.Namespace, now)
	awaitReadyReason(t, restart, &restart.Status.Conditions, "RestartFailed")
	expect.Equal(t, "failure", restart.Status.Failure, "timed out: not all pods besides db-0 are ready")
	harness.Must(t, pods.check(set, podCounts{created: 2, ready: 1}))
}

// After its Job has failed, a Restart replaces no pod, and does not recreate the Job if it is
// deleted.
func TestFailedJobFailsTheRestart(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	ns := createNamespace(t)
	pods := watchPods(t, ns)
	set, restart := newStatefulSet(ns, 1), newRestart(ns)
	restart.Spec.Job = new(simulatedJob("fail"))
	create(t, set, restart)

	stop := startRestartOperator(t, ns, clock.RealClock{})
	awaitReadyReason(t, restart, &restart.Status.Conditions, "RestartFailed")
	stop()

	job := &batchv1.Job{ObjectMeta: objectMeta(ns, restartJobName)}
	harness.Must(t, live.Delete(t.Context(), job, inBackground))
	r := &patterns.RestartReconciler{Client: live, Clock: clock.RealClock{}}
	_, err := r.Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(restart)})

	expect.ErrorIs(t, "Reconcile", err, reconcile.TerminalError(nil))
	expectNotFound(t, "the deleted Job", reload(t, job))
	pods.await(t, set, podCounts{created: 1, ready: 1})
}

// A Job that the server rejects is retried only until the phase times out.
func TestRejectedJobTimesOut(t *testing.T) {
	t.Parallel()
	now := clocktesting.NewFakeClock(time.Now())
	restart := newRestart(createNamespace(t))
	tooLong := strings.Repeat("x", 1<<18) // for the annotation that jobSimulator makes of it
	restart.Spec.Job = new(simulatedJob(tooLong))
	create(t, restart)

	startRestartOperator(t, restart.Namespace, now)
	awaitReadyReason(t, restart, &restart.Status.Conditions, "Retrying")

	now.Step(phaseTimeout + time.Minute)
	triggerReconcile(t, restart)
	awaitReadyReason(t, restart, &restart.Status.Conditions, "RestartFailed")
}

// With a TTL, the Job could vanish and run again. Without a deadline, it could outlast its phase.
func TestJobOfARestartHasADeadlineAndNoTTL(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	restart := newRestart(createNamespace(t))
	restart.Spec.Job = new(simulatedJob("complete"))
	create(t, restart)

	startRestartOperator(t, restart.Namespace, clock.RealClock{})
	awaitReadyReason(t, restart, &restart.Status.Conditions, "StatefulSetMissing") // the Job is complete

	job := &batchv1.Job{ObjectMeta: objectMeta(restart.Namespace, restartJobName)}
	harness.Must(t, reload(t, job))
	expect.Equal(t, "ttlSecondsAfterFinished", job.Spec.TTLSecondsAfterFinished, nil)
	wantDeadline := int64(phaseTimeout.Seconds())
	expect.Equal(t, "activeDeadlineSeconds", job.Spec.ActiveDeadlineSeconds, &wantDeadline)
}

// A deleted Job is not recreated while its pod is stopping, or the step would run twice at once.
func TestDeletedJobRunsAgainOnlyAfterItsPod(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	restart := newRestart(createNamespace(t))
	restart.Spec.Job = new(simulatedJob("complete:1h,slow-stop"))
	create(t, restart)

	startRestartOperator(t, restart.Namespace, clock.RealClock{})
	var pods corev1.PodList
	harness.Within(t, harness.Timeout, "the pod of the Job runs", func() bool {
		harness.Must(t, live.List(t.Context(), &pods, client.InNamespace(restart.Namespace)))
		return len(pods.Items) == 1 && pods.Items[0].Status.Phase == corev1.PodRunning
	})

	job := &batchv1.Job{ObjectMeta: objectMeta(restart.Namespace, restartJobName)}
	harness.Must(t, live.Delete(t.Context(), job, inBackground))
	awaitReadyReason(t, restart, &restart.Status.Conditions, "PodStopping")
	expectNotFound(t, "the Job while its old pod stops", reload(t, job))

	harness.Must(t, live.Delete(t.Context(), &pods.Items[0], client.GracePeriodSeconds(0)))
	harness.Eventually(t, "the Job is created again", func() error { return reload(t, job) })
}
