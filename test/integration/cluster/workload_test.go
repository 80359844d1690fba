// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A Deployment is created, scaled and updated, loses a pod, and gets a Service.
func TestDeployment(t *testing.T) {
	t.Parallel()
	ns := createNamespace(t)
	d := newDeployment(ns, "web", 3)
	create(t, d)
	awaitAvailable(t, d)

	patch(t, d, func() {
		d.Spec.Replicas = new(int32(5))
		d.Spec.Template.Spec.Containers[0].Image = "example.com/web:2"
	})
	awaitAvailable(t, d)

	victim := activePods(t, ns, "web")[0]
	harness.Must(t, c.Delete(t.Context(), &victim))
	awaitGone(t, &victim)
	awaitAvailable(t, d)

	create(t, &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "web"},
		Spec: corev1.ServiceSpec{
			Selector: d.Spec.Selector.MatchLabels,
			Ports:    []corev1.ServicePort{{Port: 80}},
		},
	})
	eventually(t, "the Service has its endpoints", func() error {
		var list discoveryv1.EndpointSliceList
		if err := c.List(t.Context(), &list, client.InNamespace(ns)); err != nil {
			return err
		}
		readyByIP := map[string]bool{}
		for _, slice := range list.Items {
			for _, endpoint := range slice.Endpoints {
				readyByIP[endpoint.Addresses[0]] = *endpoint.Conditions.Ready
			}
		}

		for _, pod := range activePods(t, ns, "web") {
			if !readyByIP[pod.Status.PodIP] {
				return fmt.Errorf("got the endpoints %v, want %s to be ready", readyByIP, pod.Status.PodIP)
			}
		}
		if len(readyByIP) != 5 {
			return fmt.Errorf("got the endpoints %v, want 5", readyByIP)
		}
		return nil
	})
}

// The simulated controllers and kubelet use the same field managers as in a real cluster.
func TestFieldManagers(t *testing.T) {
	t.Parallel()
	ns := createNamespace(t)
	d := newDeployment(ns, "web", 1)
	create(t, d)
	awaitAvailable(t, d)

	var managers []string
	for _, f := range activePods(t, ns, "web")[0].ManagedFields {
		managers = append(managers, f.Manager)
	}
	slices.Sort(managers)
	want := []string{"kube-controller-manager", "kubelet"}
	expect.Equal(t, "field managers of a pod", slices.Compact(managers), want)
}

// A StatefulSet becomes ready, and its pods get volumes.
func TestStatefulSet(t *testing.T) {
	t.Parallel()
	ns := createNamespace(t)
	set := &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "db"},
		Spec: appsv1.StatefulSetSpec{
			Replicas:             new(int32(2)),
			ServiceName:          "db",
			Selector:             appSelector("db"),
			Template:             podTemplate("db", nil),
			VolumeClaimTemplates: []corev1.PersistentVolumeClaim{*newPVC(metav1.NamespaceNone)},
		},
	}

	create(t, set)

	awaitObject(t, set, "both pods are ready", func() bool { return set.Status.ReadyReplicas == 2 })
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: objectMeta(ns, "data-db-1")}
	harness.Must(t, reload(t, pvc))
	expect.Equal(t, "phase of the second pod's PVC", pvc.Status.Phase, corev1.ClaimBound)

	// The volume is deleted when its PVC and the pod that uses it are gone.
	harness.Must(t, c.Delete(t.Context(), pvc), c.Delete(t.Context(), set))
	awaitGone(t, &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: pvc.Spec.VolumeName}})
}

// Jobs complete, also those that a CronJob makes.
func TestJobs(t *testing.T) {
	t.Parallel()
	ns := createNamespace(t)
	job := batchv1.JobSpec{Template: podTemplate("once", nil)}
	job.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	cron := &batchv1.CronJob{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "often"},
		Spec:       batchv1.CronJobSpec{Schedule: "* * * * *", JobTemplate: batchv1.JobTemplateSpec{Spec: job}},
	}
	create(t, &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "once"}, Spec: job}, cron)

	// Backdate the CronJob's last run, so that the test need not wait for the next full minute.
	eventually(t, "the CronJob is made late", func() error {
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(cron), cron); err != nil {
			return err
		}
		cron.Status.LastScheduleTime = new(metav1.NewTime(time.Now().Add(-90 * time.Second)))
		return c.Status().Update(t.Context(), cron)
	})

	eventually(t, "both are complete", func() error {
		var jobs batchv1.JobList
		if err := c.List(t.Context(), &jobs, client.InNamespace(ns)); err != nil {
			return err
		}
		done := 0
		for _, j := range jobs.Items {
			done += int(j.Status.Succeeded)
		}
		if done < 2 {
			return fmt.Errorf("%d of %d Jobs have succeeded, want at least 2", done, len(jobs.Items))
		}
		return nil
	})
}

// The requests of kubectl drain work: an eviction respects a PodDisruptionBudget, and a cordoned
// node gets no new pods.
func TestEviction(t *testing.T) {
	ns := createNamespace(t)
	d := newDeployment(ns, "web", 2)
	budget := &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "web"},
		Spec: policyv1.PodDisruptionBudgetSpec{
			Selector:     appSelector("web"),
			MinAvailable: new(intstr.FromInt32(2)),
		},
	}
	create(t, d, budget)
	awaitAvailable(t, d)
	evict := func() error {
		pod := activePods(t, ns, "web")[0]
		eviction := &policyv1.Eviction{ObjectMeta: objectMeta(ns, pod.Name)}
		return c.SubResource("eviction").Create(t.Context(), &pod, eviction)
	}

	// The budget needs both pods.
	awaitObject(t, budget, "it counts both pods", func() bool { return budget.Status.CurrentHealthy == 2 })
	if err := evict(); !apierrors.IsTooManyRequests(err) {
		t.Fatalf("evicting a protected pod: got error %v, want TooManyRequests", err)
	}

	// With a third pod, one can be evicted. Cordon the only node before that.
	patch(t, d, func() { d.Spec.Replicas = new(int32(3)) })
	awaitAvailable(t, d)
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node-1"}}
	patch(t, node, func() { node.Spec.Unschedulable = true })
	uncordon := func() { patch(t, node, func() { node.Spec.Unschedulable = false }) }
	t.Cleanup(uncordon)
	eventually(t, "a pod is evicted", evict)
	eventually(t, "its replacement finds no node", func() error {
		for _, p := range activePods(t, ns, "web") {
			if strings.Contains(conditionOf(&p, corev1.PodScheduled).Message, "unschedulable") {
				return nil
			}
		}
		return errors.New("no pod is unschedulable")
	})

	uncordon()
	awaitAvailable(t, d)
}

// Subresources that need a real container fail with an error that explains why.
func TestContainersAreNotThere(t *testing.T) {
	t.Parallel()
	ns := createNamespace(t)
	d := newDeployment(ns, "web", 1)
	create(t, d)
	awaitAvailable(t, d)

	name := activePods(t, ns, "web")[0].Name
	for _, subresource := range []string{"log", "exec", "attach", "portforward", "proxy"} {
		err := kube.CoreV1().RESTClient().Get().
			Namespace(ns).Resource("pods").Name(name).SubResource(subresource).
			Do(t.Context()).Error()
		if !apierrors.IsBadRequest(err) || !strings.Contains(err.Error(), "simulated") {
			t.Errorf(`%s: got error %v, want a BadRequest that says "simulated"`, subresource, err)
		}
	}
}

// Restore removes objects that were created after the snapshot, and brings back deleted ones, even
// while the controllers are in the middle of deleting their pods.
func TestSnapshot(t *testing.T) {
	ns := createNamespace(t)
	kept := newDeployment(ns, "kept", 2)
	create(t, kept)
	awaitAvailable(t, kept)
	podsInSnapshot := activePods(t, ns, "kept")
	snapshot, err := env.Snapshot(t.Context())
	harness.Must(t, err)

	for round := range 10 {
		added := newDeployment(ns, "added", 2)
		create(t, added)
		awaitAvailable(t, added)
		harness.Must(t, c.Delete(t.Context(), kept))

		// Each round interrupts the deletion of the pods at a later moment.
		time.Sleep(time.Duration(round) * 5 * time.Millisecond)
		harness.Must(t, env.Restore(t.Context(), snapshot))

		if err := reload(t, added); !apierrors.IsNotFound(err) {
			t.Errorf("round %d: reading the added Deployment: got error %v, want NotFound", round, err)
		}
	}

	// The controllers still work, and have not resumed an interrupted deletion.
	last := newDeployment(ns, "added", 3)
	create(t, last)
	awaitAvailable(t, last)
	awaitAvailable(t, kept)
	for _, pod := range podsInSnapshot {
		harness.Must(t, reload(t, &pod))
		expect.Equal(t, "deletionTimestamp of "+pod.Name, pod.DeletionTimestamp, nil)
	}
}
