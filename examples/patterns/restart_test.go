// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/examples/patterns/api"
)

// restartIn returns a Restart of the StatefulSet "db" that is in a phase, with some time left until
// its deadline. In the phases after Planning, it is working on the pod "p".
func restartIn(phase string, left time.Duration) *api.Restart {
	restart := &api.Restart{
		ObjectMeta: named("web"),
		Spec:       api.RestartSpec{StatefulSet: "db", Job: &api.Job{Image: "example.com/main"}},
		Status:     api.RestartStatus{Phase: phase, Deadline: metav1.NewTime(noon.Add(left))},
	}
	if phase == "Deleting" || phase == "Starting" {
		restart.Status.Pods = []api.Pod{{Name: "p", UID: "p"}}
	}
	return restart
}

// pair returns the StatefulSet "db", which has two replicas.
func pair() *appsv1.StatefulSet {
	return &appsv1.StatefulSet{
		ObjectMeta: named("db"),
		Spec: appsv1.StatefulSetSpec{
			Replicas: new(int32(2)),
			Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}},
		},
	}
}

// member returns a ready pod of the StatefulSet that pair returns.
func member(name string) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: named(name)}
	pod.Status.Phase = corev1.PodRunning
	pod.Status.Conditions = []corev1.PodCondition{
		{Type: corev1.PodReady, Status: corev1.ConditionTrue},
	}
	return ownedBy(labelled(pod, "app", "db"), "db")
}

// jobPod returns a pod of the Job that the phase Preparing runs.
func jobPod(name string, phase corev1.PodPhase) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: named(name), Status: corev1.PodStatus{Phase: phase}}
	return labelled(pod, batchv1.JobNameLabel, "web-prepare")
}

// Each case reconciles a Restart once, starting in some phase and with some objects in the cluster.
func TestEachPhaseOfARestartChecksBeforeItActs(t *testing.T) {
	const soon = time.Minute
	p, q, replacement := member("p"), member("q"), member("p")
	replacement.UID = "new"

	// None of these pods keeps a new Job from starting.
	ended := objects{
		jobPod("1", corev1.PodFailed),
		jobPod("2", corev1.PodSucceeded),
		elsewhere(jobPod("3", corev1.PodRunning)),
		p,
	}

	type outcome struct {
		Phase, Reason string
		Attempts      int
		Timer         time.Duration // the RequeueAfter of the result
		Write         string        // what was created or deleted
	}
	failed := outcome{Phase: "Failed", Reason: "RestartFailed"}

	for name, c := range map[string]struct {
		phase   string
		left    time.Duration // until the deadline of the phase
		objects objects
		want    outcome
	}{
		"a Job of others": {
			phase:   "Preparing",
			left:    soon,
			objects: objects{ownedBy(job("web-prepare", "Complete"), "x")},
			want:    outcome{Phase: "Preparing", Reason: "NameTaken"},
		},
		"old pods have ended": {
			phase:   "Preparing",
			left:    soon,
			objects: ended,
			want: outcome{
				Phase:  "Preparing",
				Reason: "ChildNotReady",
				Timer:  soon,
				Write:  "create web-prepare",
			},
		},
		"an old pod is left": {
			phase:   "Preparing",
			left:    soon,
			objects: append(ended, jobPod("4", corev1.PodPending)),
			want:    outcome{Phase: "Preparing", Reason: "PodStopping", Timer: soon},
		},
		"too late for the Job": {
			phase: "Preparing",
			left:  0,
			want:  failed,
		},
		"the Job is too slow": {
			phase:   "Preparing",
			left:    0,
			objects: objects{job("web-prepare", "Other")},
			want:    failed,
		},
		"the Job is seen late": {
			phase:   "Preparing",
			left:    0,
			objects: objects{job("web-prepare", "Complete")},
			want: outcome{
				Phase:  "Planning",
				Reason: "StatefulSetMissing",
				Timer:  10 * time.Minute,
			},
		},
		"a pod of others": {
			phase:   "Planning",
			left:    soon,
			objects: objects{pair(), p, ownedBy(member("q"), "x")},
			want:    outcome{Phase: "Planning", Reason: "Scaling", Timer: soon},
		},
		"too many pods": {
			phase:   "Planning",
			left:    soon,
			objects: objects{pair(), p, q, member("r")},
			want:    outcome{Phase: "Planning", Reason: "Scaling", Timer: soon},
		},
		"all pods": {
			phase:   "Planning",
			left:    soon,
			objects: objects{pair(), p, q},
			want: outcome{
				Phase:    "Starting",
				Reason:   "PodStarting",
				Attempts: 1,
				Timer:    10 * time.Minute,
				Write:    "delete p",
			},
		},
		"no StatefulSet": {
			phase:   "Deleting",
			left:    soon,
			objects: objects{p, q},
			want:    failed,
		},
		"the other pod leaves": {
			phase:   "Deleting",
			left:    soon,
			objects: objects{pair(), p, beingDeleted(member("q"))},
			want:    outcome{Phase: "Deleting", Reason: "PodsNotReady", Timer: soon},
		},
		"already replaced": {
			phase:   "Deleting",
			left:    soon,
			objects: objects{pair(), replacement, q},
			want:    outcome{Phase: "Succeeded", Reason: "Reconciled"},
		},
		"the old pod is cached": {
			phase:   "Starting",
			left:    soon,
			objects: objects{pair(), p, q},
			want:    outcome{Phase: "Starting", Reason: "PodStarting", Timer: soon},
		},
	} {
		t.Run(name, func(t *testing.T) {
			restart := restartIn(c.phase, c.left)
			w := newWorld(t, append(objects{restart}, c.objects...)...)

			result, err := (&RestartReconciler{w, atNoon}).Reconcile(t.Context(), request)

			must(t, w.Get(t.Context(), request.NamespacedName, restart))
			status := restart.Status
			got := outcome{
				Phase:    status.Phase,
				Reason:   reasonIn(status.Conditions),
				Attempts: int(status.Attempts),
				Timer:    result.RequeueAfter,
				Write:    strings.Join(w.writes, ", "),
			}
			wantEqual(t, fmt.Sprintf("the outcome (error: %v)", err), got, c.want)

			hasEnded := status.Phase == "Failed" || status.Phase == "Succeeded"
			wantEqual(t, "no deadline", status.Deadline.IsZero(), hasEnded)
		})
	}
}

// The deletion names the pod's UID, so it cannot hit a replacement with the same name.
func TestPodThatWasReplacedAfterTheReadStays(t *testing.T) {
	w := newWorld(t, pair(), member("p"), member("q"))
	w.replaceBefore(t, "delete Pod", member("p"))
	r := &RestartReconciler{w, atNoon}

	err := r.deletePod(t.Context(), restartIn("Deleting", time.Minute))

	wantEqual(t, "the error", apierrors.ReasonForError(err), metav1.StatusReasonConflict)
}

// If the operator crashed before storing the UIDs, it would plan again and restart a pod twice.
func TestPlanIsStoredBeforeAPodIsDeleted(t *testing.T) {
	restart := restartIn("Planning", time.Minute)
	w := newWorld(t, restart, pair(), member("p"), member("q"))

	// Read what is stored at the moment of the deletion.
	w.before = func(call string) {
		if call == "delete Pod" {
			must(t, w.Get(t.Context(), request.NamespacedName, restart))
		}
	}

	_, err := (&RestartReconciler{w, atNoon}).Reconcile(t.Context(), request)

	must(t, err)
	want := []api.Pod{{Name: "p", UID: "p"}, {Name: "q", UID: "q"}}
	wantEqual(t, "the stored pods", restart.Status.Pods, want)
}

// During a scale-down, a ready pod that is about to go must not make up for an unready one.
func TestSurplusPodDoesNotHideAnUnreadyOne(t *testing.T) {
	restart, unready := restartIn("Deleting", time.Minute), member("q")
	unready.Status.Conditions[0].Status = corev1.ConditionFalse
	w := newWorld(t, restart, pair(), member("p"), unready, member("surplus"))

	_, err := (&RestartReconciler{w, atNoon}).Reconcile(t.Context(), request)

	must(t, err)
	must(t, w.Get(t.Context(), request.NamespacedName, restart))
	wantEqual(t, "the reason", reasonIn(restart.Status.Conditions), "PodsNotReady")
	wantEqual(t, "the writes", w.writes, nil)
}
