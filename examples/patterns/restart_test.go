// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/examples/patterns/api"
)

// restartIn returns a Restart with some time left in a phase. After Planning, its work is at the pod p.
func restartIn(phase string, left time.Duration) *api.Restart {
	restart := &api.Restart{ObjectMeta: named("web"), Spec: api.RestartSpec{StatefulSet: "db", Job: &batchv1.JobSpec{}}}
	restart.Status = api.RestartStatus{Phase: phase, Deadline: metav1.NewTime(noon.Add(left))}
	if phase == "Deleting" || phase == "Starting" {
		restart.Status.Pods = []api.Pod{{Name: "p", UID: "p"}}
	}
	return restart
}

func pair() *appsv1.StatefulSet {
	selector := &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}}
	return &appsv1.StatefulSet{ObjectMeta: named("db"), Spec: appsv1.StatefulSetSpec{Replicas: new(int32(2)), Selector: selector}}
}

// member returns a ready pod of the pair.
func member(name string) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: named(name)}
	pod.Status.Phase, pod.Status.Conditions = corev1.PodRunning, []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	return ownedBy(labelled(pod, "app", "db"), "db")
}

func TestEachPhaseOfARestartChecksBeforeItActs(t *testing.T) {
	ofJob := func(name string, phase corev1.PodPhase) *corev1.Pod {
		return labelled(&corev1.Pod{ObjectMeta: named(name), Status: corev1.PodStatus{Phase: phase}}, batchv1.JobNameLabel, "web-prepare")
	}
	const soon = time.Minute
	p, q, replacement := member("p"), member("q"), member("p")
	replacement.UID = "new"
	ended := objects{ofJob("1", corev1.PodFailed), ofJob("2", corev1.PodSucceeded), elsewhere(ofJob("3", corev1.PodRunning)), p}
	for name, c := range map[string]struct {
		phase   string
		left    time.Duration
		objects objects
		want    string // the phase, the reason, the attempts, the timer and the writes
	}{
		"a Job of others":       {"Preparing", soon, objects{ownedBy(job("web-prepare", "Complete"), "x")}, "Preparing NameTaken 0 0s []"},
		"old pods have ended":   {"Preparing", soon, ended, "Preparing ChildNotReady 0 1m0s [create web-prepare]"},
		"an old pod is left":    {"Preparing", soon, append(ended, ofJob("4", corev1.PodPending)), "Preparing PodStopping 0 1m0s []"},
		"too late for the Job":  {"Preparing", 0, nil, "Failed RestartFailed 0 0s []"},
		"the Job is too slow":   {"Preparing", 0, objects{job("web-prepare", "Other")}, "Failed RestartFailed 0 0s []"},
		"the Job is seen late":  {"Preparing", 0, objects{job("web-prepare", "Complete")}, "Planning StatefulSetMissing 0 10m0s []"},
		"a pod of others":       {"Planning", soon, objects{pair(), p, ownedBy(member("q"), "x")}, "Planning Scaling 0 1m0s []"},
		"too many pods":         {"Planning", soon, objects{pair(), p, q, member("r")}, "Planning Scaling 0 1m0s []"},
		"all pods":              {"Planning", soon, objects{pair(), p, q}, "Starting PodStarting 1 10m0s [delete p]"},
		"no StatefulSet":        {"Deleting", soon, objects{p, q}, "Failed RestartFailed 0 0s []"},
		"the other pod leaves":  {"Deleting", soon, objects{pair(), p, beingDeleted(member("q"))}, "Deleting PodsNotReady 0 1m0s []"},
		"already replaced":      {"Deleting", soon, objects{pair(), replacement, q}, "Succeeded Reconciled 0 0s []"},
		"the old pod is cached": {"Starting", soon, objects{pair(), p, q}, "Starting PodStarting 0 1m0s []"},
	} {
		restart := restartIn(c.phase, c.left)
		w := newWorld(t, append(objects{restart}, c.objects...)...)
		result, err := (&RestartReconciler{w, atNoon}).Reconcile(t.Context(), request)
		must(t, w.Get(t.Context(), request.NamespacedName, restart))
		s := restart.Status
		got := fmt.Sprintf("%s %s %d %v %v", s.Phase, reasonIn(s.Conditions), s.Attempts, result.RequeueAfter, w.writes)
		wantEqual(t, fmt.Sprintf("%s (error: %v)", name, err), got, c.want)
		wantEqual(t, name+": no deadline", s.Deadline.IsZero(), s.Phase == "Failed" || s.Phase == "Succeeded")
	}
}

func TestPodThatWasReplacedAfterTheReadStays(t *testing.T) {
	w := newWorld(t, pair(), member("p"), member("q"))
	w.replaceBefore(t, "delete Pod", member("p"))
	err := (&RestartReconciler{w, atNoon}).deletePod(t.Context(), restartIn("Deleting", time.Minute))
	wantEqual(t, "the error", apierrors.ReasonForError(err), metav1.StatusReasonConflict)
}

func TestPlanIsStoredBeforeAPodIsDeleted(t *testing.T) {
	restart := restartIn("Planning", time.Minute)
	w := newWorld(t, restart, pair(), member("p"), member("q"))
	w.before = func(call string) {
		if call == "delete Pod" {
			must(t, w.Get(t.Context(), request.NamespacedName, restart))
		}
	}
	_, err := (&RestartReconciler{w, atNoon}).Reconcile(t.Context(), request)
	must(t, err)
	wantEqual(t, "the stored pods", restart.Status.Pods, []api.Pod{{Name: "p", UID: "p"}, {Name: "q", UID: "q"}})
}

func TestJobOfARestartKeepsItsOwnDeadline(t *testing.T) {
	restart := restartIn("Preparing", time.Minute)
	restart.Spec.Job.ActiveDeadlineSeconds = new(int64(5))
	created, err := (&RestartReconciler{newWorld(t), atNoon}).getOrCreateJob(t.Context(), restart, "prepare")
	must(t, err)
	wantEqual(t, "the spec", &created.Spec, restart.Spec.Job)
}
