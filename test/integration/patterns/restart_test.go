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
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"
	"k8s.io/utils/ptr"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// statefulSet returns a StatefulSet whose controller replaces no pod by itself, and a Restart for it.
func statefulSet(namespace string, replicas int32) (*appsv1.StatefulSet, *api.Restart) {
	labels := map[string]string{"app": "db"}
	set := &appsv1.StatefulSet{ObjectMeta: named(namespace, "db"), Spec: appsv1.StatefulSetSpec{
		Replicas:            &replicas,
		Selector:            &metav1.LabelSelector{MatchLabels: labels},
		Template:            corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: podSpec()},
		PodManagementPolicy: appsv1.ParallelPodManagement,
		UpdateStrategy:      appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType},
	}}
	return set, &api.Restart{ObjectMeta: named(namespace, "once"), Spec: api.RestartSpec{StatefulSet: set.Name}}
}

func restarter(now clock.PassiveClock) func(ctrl.Manager) error {
	return func(mgr ctrl.Manager) error {
		return (&patterns.RestartReconciler{Client: mgr.GetClient(), Clock: now}).SetupWithManager(mgr)
	}
}

// podHistory follows every change of the pods of StatefulSets in a namespace.
type podHistory struct {
	mu   sync.Mutex
	sets map[types.UID]*setHistory
}

type setHistory struct {
	ready     map[types.UID]bool // has every pod that there ever was
	mostReady int
	mostDown  int // the largest drop from mostReady
}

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
	isReady := func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue }
	set.ready[pod.UID] = !isGone && pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, isReady)
	count := set.readyNow()
	set.mostReady, set.mostDown = max(set.mostReady, count), max(set.mostDown, set.mostReady-count)
}

func (s *setHistory) readyNow() (count int) {
	for _, isReady := range s.ready {
		if isReady {
			count++
		}
	}
	return count
}

// check returns an error unless a StatefulSet has had so many pods, so many are ready, and at most one was down at a time.
func (h *podHistory) check(set *appsv1.StatefulSet, ever, ready int) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch s := h.sets[set.UID]; {
	case s == nil:
		return fmt.Errorf("%s has had no pods", set.Name)
	case len(s.ready) != ever || s.readyNow() != ready || s.mostDown > 1:
		return fmt.Errorf("%d pods ever, %d ready, %d down at once; want %d, %d, 1", len(s.ready), s.readyNow(), s.mostDown, ever, ready)
	}
	return nil
}

func (h *podHistory) await(t *testing.T, set *appsv1.StatefulSet, ever, ready int) {
	t.Helper()
	harness.Eventually(t, "the pods", func() error { return h.check(set, ever, ready) })
}

func TestAtMostOnePodIsDown(t *testing.T) {
	t.Parallel()
	set, restart := statefulSet(newNamespace(t), 3)
	pods := watchPods(t, set.Namespace)
	var deletions atomic.Int64
	create(t, set)
	pods.await(t, set, 3, 3)
	create(t, restart)
	run(t.Context(), t, optionsFor(set.Namespace), counting(&deletions, http.MethodDelete, "pods"), restarter(clock.RealClock{}))
	awaitReason(t, restart, &restart.Status.Conditions, "Reconciled")
	harness.Must(t, want(restart.Status.Phase, "Succeeded"), want(deletions.Load(), 3))
	pods.await(t, set, 6, 3)
}

func TestNoStepIsRepeatedAfterAStop(t *testing.T) {
	t.Parallel()
	set, restart := statefulSet(newNamespace(t), 2)
	pods := watchPods(t, set.Namespace)
	create(t, set)
	pods.await(t, set, 2, 2)
	restart.Spec.Job = new(jobSpec())
	create(t, restart)
	var jobs atomic.Int64
	// Each process ends after its first write. The next one starts when the cluster has replaced a deleted pod.
	for ever, processes := 2, 0; !meta.IsStatusConditionTrue(restart.Status.Conditions, "Ready"); processes++ {
		if processes == 100 {
			t.Fatalf("after %d writes, the restart is still in the phase %q", processes, restart.Status.Phase)
		}
		ctx, end := context.WithCancel(t.Context())
		var deletions atomic.Int64
		endAfterWrite := func(req *http.Request, res *http.Response) {
			isWrite := req.Method != http.MethodGet && !req.URL.Query().Has("dryRun")
			if isWrite && res.StatusCode < http.StatusMultipleChoices {
				counting(&jobs, http.MethodPost, "jobs")(req, res)
				counting(&deletions, http.MethodDelete, "pods")(req, res)
				end()
			}
		}
		stop := run(ctx, t, optionsFor(set.Namespace), endAfterWrite, restarter(clock.RealClock{}))
		harness.Eventually(t, "a write", func() error { return want(ctx.Err(), context.Canceled) })
		stop()
		end()
		ever += int(deletions.Load())
		if ever > 4 {
			t.Fatalf("a pod was replaced twice in the phase %s", restart.Status.Phase)
		}
		pods.await(t, set, ever, 2)
		harness.Must(t, read(t, restart))
	}
	harness.Must(t, want(restart.Status.Phase, "Succeeded"), pods.check(set, 4, 2), want(jobs.Load(), 1))
}

func TestFailedRestartStaysFailed(t *testing.T) {
	t.Parallel()
	set, restart := statefulSet(newNamespace(t), 2)
	pods, now := watchPods(t, set.Namespace), clocktesting.NewFakeClock(time.Now())
	create(t, set)
	pods.await(t, set, 2, 2)
	merge(t, set, `{"spec":{"template":{"metadata":{"annotations":{"wherry.dev/simulate":"not-ready"}}}}}`)
	harness.Eventually(t, "the StatefulSet has its new template", func() error {
		harness.Must(t, read(t, set))
		return want(set.Status.ObservedGeneration, set.Generation)
	})
	create(t, restart)
	stop := run(t.Context(), t, optionsFor(set.Namespace), nil, restarter(now))
	for attempt := 1; attempt <= 3; attempt++ {
		harness.Eventually(t, "the next attempt", func() error {
			harness.Must(t, read(t, restart))
			return want(restart.Status.Attempts, attempt)
		})
		pods.await(t, set, 2+attempt, 1)
		// A new process has seen the new pod, and finds the deadline and the attempts in the status.
		stop()
		now.Step(11 * time.Minute)
		stop = run(t.Context(), t, optionsFor(set.Namespace), nil, restarter(now))
	}
	awaitReason(t, restart, &restart.Status.Conditions, "RestartFailed")
	stop()

	// Even if the pod recovers, a new process comes to the same result.
	merge(t, &corev1.Pod{ObjectMeta: named(set.Namespace, "db-0")}, `{"metadata":{"annotations":null}}`)
	pods.await(t, set, 5, 2)
	harness.Must(t, live.Status().Patch(t.Context(), restart, client.RawPatch(types.MergePatchType, []byte(`{"status":{"conditions":null}}`))))
	run(t.Context(), t, optionsFor(set.Namespace), nil, restarter(now))
	awaitReason(t, restart, &restart.Status.Conditions, "RestartFailed")
	stalled := meta.FindStatusCondition(restart.Status.Conditions, "Stalled")
	harness.Must(t, want(stalled.Message, "pod db-0 is not ready after 3 attempts"), pods.check(set, 5, 2))
}

func TestRestartWaitsForTheOtherPods(t *testing.T) {
	t.Parallel()
	set, restart := statefulSet(newNamespace(t), 2)
	pods, now := watchPods(t, set.Namespace), clocktesting.NewFakeClock(time.Now().Truncate(time.Second))
	create(t, set)
	pods.await(t, set, 2, 2)
	merge(t, &corev1.Pod{ObjectMeta: named(set.Namespace, "db-1")}, `{"metadata":{"annotations":{"wherry.dev/simulate":"not-ready"}}}`)
	pods.await(t, set, 2, 1)
	create(t, restart)
	r, request := &patterns.RestartReconciler{Client: live, Clock: now}, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(restart)}
	result, err := r.Reconcile(t.Context(), request)
	harness.Must(t, err, want(result.RequeueAfter, 10*time.Minute))
	awaitReason(t, restart, &restart.Status.Conditions, "PodsNotReady")

	now.Step(result.RequeueAfter)
	run(t.Context(), t, optionsFor(set.Namespace), nil, restarter(now))
	awaitReason(t, restart, &restart.Status.Conditions, "RestartFailed")
	harness.Must(t, want(restart.Status.Failure, "timed out: not all pods besides db-0 are ready"), pods.check(set, 2, 1))
}

func TestFailedJobFailsTheRestart(t *testing.T) {
	t.Parallel()
	set, restart := statefulSet(newNamespace(t), 1)
	pods := watchPods(t, set.Namespace)
	restart.Spec.Job = new(jobSpec())
	restart.Spec.Job.Template.Annotations = map[string]string{"wherry.dev/simulate": "fail"}
	create(t, set, restart)
	stop := run(t.Context(), t, optionsFor(set.Namespace), nil, restarter(clock.RealClock{}))
	awaitReason(t, restart, &restart.Status.Conditions, "RestartFailed")
	stop()

	job := &batchv1.Job{ObjectMeta: named(set.Namespace, "once-prepare")}
	harness.Must(t, live.Delete(t.Context(), job, client.PropagationPolicy(metav1.DeletePropagationBackground)))
	r := &patterns.RestartReconciler{Client: live, Clock: clock.RealClock{}}
	_, err := r.Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(restart)})
	if !errors.Is(err, reconcile.TerminalError(nil)) || !apierrors.IsNotFound(read(t, job)) {
		t.Errorf("the error is %v, and the Job has the UID %q", err, job.UID)
	}
	pods.await(t, set, 1, 1)
}

func TestRejectedJobTimesOut(t *testing.T) {
	t.Parallel()
	set, restart := statefulSet(newNamespace(t), 1)
	now := clocktesting.NewFakeClock(time.Now())
	restart.Spec.Job = new(jobSpec())
	restart.Spec.Job.Template.Spec.RestartPolicy = corev1.RestartPolicyAlways
	create(t, restart)
	run(t.Context(), t, optionsFor(set.Namespace), nil, restarter(now))
	awaitReason(t, restart, &restart.Status.Conditions, "Retrying")
	now.Step(11 * time.Minute)
	wake(t, restart)
	awaitReason(t, restart, &restart.Status.Conditions, "RestartFailed")
}

func TestJobOfARestartHasADeadlineAndNoTTL(t *testing.T) {
	t.Parallel()
	set, restart := statefulSet(newNamespace(t), 1)
	restart.Spec.Job = new(jobSpec())
	restart.Spec.Job.TTLSecondsAfterFinished = new(int32(0))
	create(t, restart)
	run(t.Context(), t, optionsFor(set.Namespace), nil, restarter(clock.RealClock{}))
	awaitReason(t, restart, &restart.Status.Conditions, "StatefulSetMissing")
	job := &batchv1.Job{ObjectMeta: named(set.Namespace, "once-prepare")}
	harness.Must(t, read(t, job))
	harness.Must(t, want(job.Spec.TTLSecondsAfterFinished, nil), want(ptr.Deref(job.Spec.ActiveDeadlineSeconds, 0), 600))
}

func TestDeletedJobRunsAgainOnlyAfterItsPod(t *testing.T) {
	t.Parallel()
	set, restart := statefulSet(newNamespace(t), 1)
	restart.Spec.Job = new(jobSpec())
	restart.Spec.Job.Template.Annotations = map[string]string{"wherry.dev/simulate": "complete:1h,slow-stop"}
	restart.Spec.Job.Template.Spec.TerminationGracePeriodSeconds = new(int64(3600))
	create(t, restart)
	run(t.Context(), t, optionsFor(set.Namespace), nil, restarter(clock.RealClock{}))
	var pods corev1.PodList
	harness.Within(t, harness.Timeout, "the pod of the Job runs", func() bool {
		harness.Must(t, live.List(t.Context(), &pods, client.InNamespace(set.Namespace)))
		return len(pods.Items) == 1 && pods.Items[0].Status.Phase == corev1.PodRunning
	})

	job := &batchv1.Job{ObjectMeta: named(set.Namespace, "once-prepare")}
	harness.Must(t, live.Delete(t.Context(), job, client.PropagationPolicy(metav1.DeletePropagationBackground)))
	awaitReason(t, restart, &restart.Status.Conditions, "PodStopping")
	harness.Must(t, want(apierrors.IsNotFound(read(t, job)), true))

	harness.Must(t, live.Delete(t.Context(), &pods.Items[0], client.GracePeriodSeconds(0)))
	harness.Eventually(t, "the Job is created again", func() error { return read(t, job) })
}
