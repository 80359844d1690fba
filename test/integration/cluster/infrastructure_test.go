// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"fmt"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
)

func gone(t *testing.T, o client.Object) {
	t.Helper()
	eventually(t, o.GetName()+" is gone", func() error {
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(o), o); !apierrors.IsNotFound(err) {
			return fmt.Errorf("finalizers %v, error %v", o.GetFinalizers(), err)
		}
		return nil
	})
}

func TestAllocatable(t *testing.T) {
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "reserved"}, Status: corev1.NodeStatus{
		Capacity:    corev1.ResourceList{"cpu": resource.MustParse("4"), "memory": resource.MustParse("8Gi")},
		Allocatable: corev1.ResourceList{"cpu": resource.MustParse("3"), "example.com/gpu": resource.MustParse("1")},
	}}
	create(t, n)
	defer func() { must(t, c.Delete(t.Context(), n)) }()
	for _, step := range []struct{ status, want string }{
		{`{}`, "[3 8Gi 1]"},
		{`{"capacity": {"cpu": "6", "memory": "16Gi"}}`, "[3 16Gi 1]"},
		{`{"capacity": {"cpu": "2"}, "allocatable": {"memory": "1Gi"}}`, "[2 1Gi 1]"},
		{`{"capacity": {"example.com/gpu": null}}`, "[2 1Gi 0]"},
	} {
		must(t, c.Status().Patch(t.Context(), n, client.RawPatch(types.MergePatchType, []byte(`{"status": `+step.status+`}`))))
		shows(t, n, func() string {
			a := n.Status.Allocatable
			return fmt.Sprintf("[%s %s %s]", a.Cpu(), a.Memory(), a.Name("example.com/gpu", resource.DecimalSI))
		}, step.want)
	}
}

// A Job that replaces only failed pods needs somebody to fail those that no kubelet reports for.
func TestPodsWithoutAKubeletFail(t *testing.T) {
	for _, name := range []string{"node-deleted", "out-of-service", "unscheduled"} {
		t.Run(name, func(t *testing.T) {
			job := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: namespace(t), Name: "job"}, Spec: batchv1.JobSpec{
				PodReplacementPolicy: new(batchv1.Failed), Template: template("job", map[string]string{simulate: "complete:1h"}),
			}}
			job.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
			job.Spec.Template.Spec.NodeSelector = map[string]string{"test": name}
			counts := func() string { return fmt.Sprintf("active=%d failed=%d", job.Status.Active, job.Status.Failed) }
			create(t, job)
			shows(t, job, counts, "active=1")
			p := &pods(t, job.Namespace, "job")[0]
			patch(t, p, func() { p.Finalizers = append(p.Finalizers, "example.com/keep") })
			switch name {
			case "node-deleted":
				n := node(t, name, nil)
				podShows(t, p, isReady)
				must(t, c.Delete(t.Context(), n))
				podShows(t, p, "DisruptionTarget=True/DeletionByPodGC")
			case "out-of-service":
				n := node(t, name, nil)
				podShows(t, p, isReady)
				patch(t, n, func() { n.Annotations = map[string]string{simulate: "unreachable"} })
				podShows(t, p, " Ready=False")
				must(t, c.Delete(t.Context(), p))
				patch(t, n, func() {
					n.Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeOutOfService, Effect: corev1.TaintEffectNoSchedule}}
				})
			default:
				must(t, c.Delete(t.Context(), p))
			}
			shows(t, job, counts, "failed=1")
			patch(t, p, func() { p.Finalizers = nil })
			gone(t, p)
		})
	}
}

func claim(ns string) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "data"}, Spec: corev1.PersistentVolumeClaimSpec{
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{"storage": resource.MustParse("1Gi")}},
	}}
}

func TestClaimsGrow(t *testing.T) {
	t.Parallel()
	data := claim(namespace(t))
	create(t, data)
	shows(t, data, func() string { return string(data.Status.Phase) }, "Bound")
	for _, size := range []string{"2Gi", "3Gi"} {
		patch(t, data, func() { data.Spec.Resources.Requests["storage"] = resource.MustParse(size) })
		shows(t, data, func() string {
			return fmt.Sprint(data.Status.Capacity.Storage(), data.Status.AllocatedResourceStatuses)
		}, size+" map[]")
	}
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: data.Spec.VolumeName}}
	shows(t, volume, func() string { return volume.Spec.Capacity.Storage().String() }, "3Gi")
}

func TestEphemeralVolume(t *testing.T) {
	t.Parallel()
	p := podOf(t, namespace(t),
		"volumes: [{name: v, ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}]",
		"volumeMounts: [{name: v, mountPath: /v}]")
	podShows(t, p, isReady)
	data := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name + "-v"}}
	shows(t, data, func() string { return string(data.Status.Phase) }, "Bound")
	must(t, c.Delete(t.Context(), p))
	gone(t, data)
}

func TestLoadBalancers(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	balancer := func(spec corev1.ServiceSpec, want string) *corev1.Service {
		spec.Type, spec.Ports = corev1.ServiceTypeLoadBalancer, []corev1.ServicePort{{Port: 80}}
		s := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: ns, GenerateName: "s"}, Spec: spec}
		create(t, s)
		shows(t, s, func() string { return fmt.Sprint(s.Status.LoadBalancer.Ingress) }, want)
		return s
	}
	foreign := balancer(corev1.ServiceSpec{LoadBalancerClass: new("example.com/other")}, "")
	balancer(corev1.ServiceSpec{LoadBalancerIP: "203.0.113.9"}, "203.0.113.9")
	a, b := balancer(corev1.ServiceSpec{}, "198.18."), balancer(corev1.ServiceSpec{}, "198.18.")
	if ip := a.Status.LoadBalancer.Ingress[0].IP; ip == b.Status.LoadBalancer.Ingress[0].IP {
		t.Errorf("both have the address %s", ip)
	}
	must(t, c.Delete(t.Context(), a))
	gone(t, a)
	patch(t, b, func() { b.Spec.Type = corev1.ServiceTypeNodePort })
	for _, s := range []*corev1.Service{b, foreign} {
		shows(t, s, func() string { return fmt.Sprint(s.Finalizers, len(s.Status.LoadBalancer.Ingress)) }, "[] 0")
	}
}
