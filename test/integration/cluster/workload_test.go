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
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/wherry-dev/wherry/client"
)

// A Deployment is created, scaled and updated, loses a pod, and gets a Service.
func TestDeployment(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	d := deployment(ns, "web", 3)
	create(t, d)
	available(t, d)

	patch(t, d, func() {
		d.Spec.Replicas = new(int32(5))
		d.Spec.Template.Spec.Containers[0].Image = "example.com/web:2"
	})
	available(t, d)

	victim := pods(t, ns, "web")[0]
	if err := c.Delete(t.Context(), &victim); err != nil {
		t.Fatal(err)
	}
	eventually(t, "a deleted pod is gone", func() error {
		err := c.Get(t.Context(), client.ObjectKeyFromObject(&victim), &victim)
		if err == nil {
			return errors.New("it is there")
		}
		return client.IgnoreNotFound(err)
	})
	available(t, d)

	create(t, &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "web"},
		Spec:       corev1.ServiceSpec{Selector: d.Spec.Selector.MatchLabels, Ports: []corev1.ServicePort{{Port: 80}}},
	})
	eventually(t, "the Service has its endpoints", func() error {
		var slices discoveryv1.EndpointSliceList
		if err := c.List(t.Context(), &slices, client.InNamespace(ns)); err != nil {
			return err
		}
		seen := map[string]bool{}
		for _, s := range slices.Items {
			for _, e := range s.Endpoints {
				seen[e.Addresses[0]] = *e.Conditions.Ready
			}
		}
		for _, p := range pods(t, ns, "web") {
			if !seen[p.Status.PodIP] {
				return fmt.Errorf("%s is missing in %v", p.Status.PodIP, seen)
			}
		}
		if len(seen) != 5 {
			return fmt.Errorf("there are %v", seen)
		}
		return nil
	})
}

// The parts write under the names that they have in a real cluster.
func TestFieldManagers(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	d := deployment(ns, "web", 1)
	create(t, d)
	available(t, d)
	var managers []string
	for _, f := range pods(t, ns, "web")[0].ManagedFields {
		managers = append(managers, f.Manager)
	}
	slices.Sort(managers)
	if got := strings.Join(slices.Compact(managers), " "); got != "kube-controller-manager kubelet" {
		t.Errorf("written by %s", got)
	}
}

// A StatefulSet's pods come one after the other, each with a volume.
func TestStatefulSet(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	set := &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "db"},
		Spec: appsv1.StatefulSetSpec{
			Replicas: new(int32(2)), ServiceName: "db", Selector: selector("db"), Template: template("db", nil),
			VolumeClaimTemplates: []corev1.PersistentVolumeClaim{{
				ObjectMeta: metav1.ObjectMeta{Name: "data"},
				Spec: corev1.PersistentVolumeClaimSpec{
					AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
					Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{"storage": resource.MustParse("1Gi")}},
				},
			}},
		},
	}
	create(t, set)
	eventually(t, "the set is ready", func() error {
		err := c.Get(t.Context(), client.ObjectKeyFromObject(set), set)
		if err == nil && set.Status.ReadyReplicas != 2 {
			err = fmt.Errorf("%+v", set.Status)
		}
		return err
	})
	claim := &corev1.PersistentVolumeClaim{}
	if err := c.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: "data-db-1"}, claim); err != nil || claim.Status.Phase != corev1.ClaimBound {
		t.Errorf("the claim is %s, %v", claim.Status.Phase, err)
	}
	// Claims that are in use stay, and go with their pod; so does the volume.
	if err := errors.Join(c.Delete(t.Context(), claim), c.Delete(t.Context(), set)); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the volume is gone", func() error {
		err := c.Get(t.Context(), client.ObjectKey{Name: claim.Spec.VolumeName}, &corev1.PersistentVolume{})
		if err == nil {
			return errors.New("it is there")
		}
		return client.IgnoreNotFound(err)
	})
}

// Jobs complete, also those that a CronJob makes.
func TestJobs(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	job := batchv1.JobSpec{Template: template("once", nil)}
	job.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	cron := &batchv1.CronJob{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "often"},
		Spec:       batchv1.CronJobSpec{Schedule: "* * * * *", JobTemplate: batchv1.JobTemplateSpec{Spec: job}},
	}
	create(t, &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "once"}, Spec: job}, cron)
	// It is late for its next run, which saves the wait for the full minute.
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
			return fmt.Errorf("%d of %d jobs", done, len(jobs.Items))
		}
		return nil
	})
}

// What kubectl drain does: a budget keeps what it must, the rest goes, and nothing new comes until kubectl uncordon.
func TestEviction(t *testing.T) {
	ns := namespace(t)
	d := deployment(ns, "web", 2)
	budget := &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "web"},
		Spec:       policyv1.PodDisruptionBudgetSpec{Selector: selector("web"), MinAvailable: new(intstr.FromInt32(2))},
	}
	create(t, d, budget)
	available(t, d)
	evict := func() error {
		p := pods(t, ns, "web")[0]
		return c.SubResource("eviction").Create(t.Context(), &p, &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: p.Name}})
	}
	eventually(t, "the budget counts its pods", func() error {
		err := c.Get(t.Context(), client.ObjectKeyFromObject(budget), budget)
		if err == nil && budget.Status.CurrentHealthy != 2 {
			err = fmt.Errorf("%+v", budget.Status)
		}
		return err
	})
	if err := evict(); !apierrors.IsTooManyRequests(err) {
		t.Fatalf("the budget does not protect: %v", err)
	}
	patch(t, d, func() { d.Spec.Replicas = new(int32(3)) })
	available(t, d)

	only := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node-1"}}
	patch(t, only, func() { only.Spec.Unschedulable = true })
	t.Cleanup(func() { patch(t, only, func() { only.Spec.Unschedulable = false }) })
	eventually(t, "one may go", evict)
	eventually(t, "the next one finds no node", func() error {
		for _, p := range pods(t, ns, "web") {
			if strings.Contains(conditionOf(&p, corev1.PodScheduled).Message, "unschedulable") {
				return nil
			}
		}
		return errors.New("all have one")
	})
	patch(t, only, func() { only.Spec.Unschedulable = false })
	available(t, d)
}

// There is no container to ask, and the API server says so.
func TestContainersAreNotThere(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	d := deployment(ns, "web", 1)
	create(t, d)
	available(t, d)
	name := pods(t, ns, "web")[0].Name
	for _, of := range []string{"log", "exec", "attach", "portforward", "proxy"} {
		err := kube.CoreV1().RESTClient().Get().Namespace(ns).Resource("pods").Name(name).SubResource(of).Do(t.Context()).Error()
		if !apierrors.IsBadRequest(err) || !strings.Contains(err.Error(), "simulated") {
			t.Errorf("%s: %v", of, err)
		}
	}
}

// What is made after a snapshot is gone after Restore, what was being deleted is back and stays, and the cluster goes on.
func TestSnapshot(t *testing.T) {
	ns := namespace(t)
	kept := deployment(ns, "kept", 2)
	create(t, kept)
	available(t, kept)
	before := pods(t, ns, "kept")
	clean, err := env.Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for round := range 10 {
		made := deployment(ns, "made", 2)
		create(t, made)
		available(t, made)
		if err := c.Delete(t.Context(), kept); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Duration(round) * 5 * time.Millisecond) // the pods are deleted at some time in there
		if err := env.Restore(t.Context(), clean); err != nil {
			t.Fatal(err)
		}
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(made), made); !apierrors.IsNotFound(err) {
			t.Errorf("round %d: what was made is there: %v", round, err)
		}
	}
	last := deployment(ns, "made", 3)
	create(t, last)
	available(t, last)
	available(t, kept)
	for _, p := range before {
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(&p), &p); err != nil || p.DeletionTimestamp != nil {
			t.Errorf("a pod of the snapshot is deleted at %v: %v", p.DeletionTimestamp, err)
		}
	}
}
