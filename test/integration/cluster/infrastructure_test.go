// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"fmt"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A simulated node's allocatable resources follow its capacity, unless the user has set less.
// Each step builds on the previous one.
func TestAllocatable(t *testing.T) {
	const gpu = "example.com/gpu"
	node := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: "reserved"},
		Status: corev1.NodeStatus{
			Capacity:    corev1.ResourceList{"cpu": resource.MustParse("4"), "memory": resource.MustParse("8Gi")},
			Allocatable: corev1.ResourceList{"cpu": resource.MustParse("3"), gpu: resource.MustParse("1")},
		},
	}
	create(t, node)
	defer func() { harness.Must(t, c.Delete(t.Context(), node)) }()

	for _, step := range []struct{ name, patch, want string }{
		{
			name:  "unset memory defaults to the capacity",
			patch: `{"status": {}}`,
			want:  "cpu=3 memory=8Gi gpu=1",
		},
		{
			name:  "only the defaulted value grows with the capacity",
			patch: `{"status": {"capacity": {"cpu": "6", "memory": "16Gi"}}}`,
			want:  "cpu=3 memory=16Gi gpu=1",
		},
		{
			name:  "the capacity and the user can both lower a value",
			patch: `{"status": {"capacity": {"cpu": "2"}, "allocatable": {"memory": "1Gi"}}}`,
			want:  "cpu=2 memory=1Gi gpu=1",
		},
		{
			name:  "a resource disappears with its capacity",
			patch: `{"status": {"capacity": {"example.com/gpu": null}}}`,
			want:  "cpu=2 memory=1Gi gpu=0",
		},
	} {
		change := client.RawPatch(types.MergePatchType, []byte(step.patch))
		harness.Must(t, c.Status().Patch(t.Context(), node, change))

		awaitObject(t, node, step.name+": "+step.want, func() bool {
			got := node.Status.Allocatable
			gpus := got.Name(gpu, resource.DecimalSI)
			return fmt.Sprintf("cpu=%s memory=%s gpu=%s", got.Cpu(), got.Memory(), gpus) == step.want
		})
	}
}

// The cluster marks a deleted pod as failed if no kubelet can report for it. Otherwise a Job that
// replaces only failed pods would wait forever.
func TestPodsWithoutAKubeletFail(t *testing.T) {
	t.Run("node-deleted", func(t *testing.T) {
		job, pod := createJobForNode(t, "node-deleted")
		node := node(t, "node-deleted", nil)
		awaitPodSummary(t, pod, podIsReady)

		harness.Must(t, c.Delete(t.Context(), node))

		awaitPodSummary(t, pod, "DisruptionTarget=True/DeletionByPodGC")
		awaitFailedAndReleasePod(t, job, pod)
	})

	t.Run("out-of-service", func(t *testing.T) {
		job, pod := createJobForNode(t, "out-of-service")
		node := node(t, "out-of-service", nil)
		awaitPodSummary(t, pod, podIsReady)
		patch(t, node, func() { node.Annotations = map[string]string{simulate: "unreachable"} })
		awaitPodSummary(t, pod, podIsNotReady)

		harness.Must(t, c.Delete(t.Context(), pod))
		taint := corev1.Taint{Key: corev1.TaintNodeOutOfService, Effect: corev1.TaintEffectNoSchedule}
		patch(t, node, func() { node.Spec.Taints = []corev1.Taint{taint} })

		awaitFailedAndReleasePod(t, job, pod)
	})

	t.Run("unscheduled", func(t *testing.T) {
		job, pod := createJobForNode(t, "unscheduled") // this node is never created

		harness.Must(t, c.Delete(t.Context(), pod))

		awaitFailedAndReleasePod(t, job, pod)
	})
}

// createJobForNode creates a long-running Job whose pod fits only the named node. A finalizer keeps
// the pod visible after its deletion.
func createJobForNode(t *testing.T, nodeName string) (*batchv1.Job, *corev1.Pod) {
	t.Helper()
	job := &batchv1.Job{ObjectMeta: objectMeta(namespace(t), "job")}
	job.Spec.PodReplacementPolicy = new(batchv1.Failed)
	job.Spec.Template = template("job", map[string]string{simulate: "complete:1h"})
	job.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	job.Spec.Template.Spec.NodeSelector = map[string]string{"test": nodeName}
	create(t, job)
	awaitObject(t, job, "one pod is active", func() bool { return job.Status.Active == 1 })

	pod := &pods(t, job.Namespace, "job")[0]
	patch(t, pod, func() { pod.Finalizers = append(pod.Finalizers, "example.com/keep") })
	return job, pod
}

// awaitFailedAndReleasePod waits until the Job counts its pod as failed. The pod must then
// disappear as soon as its finalizers are removed.
func awaitFailedAndReleasePod(t *testing.T, job *batchv1.Job, pod *corev1.Pod) {
	t.Helper()
	awaitObject(t, job, "one pod has failed", func() bool { return job.Status.Failed == 1 })
	patch(t, pod, func() { pod.Finalizers = nil })
	awaitGone(t, pod)
}

// A bound PVC can be expanded more than once, and its volume grows with it.
func TestClaimsGrow(t *testing.T) {
	t.Parallel()
	pvc := newPVC(namespace(t))
	create(t, pvc)
	awaitObject(t, pvc, "it is bound", func() bool { return pvc.Status.Phase == corev1.ClaimBound })

	for _, size := range []string{"2Gi", "3Gi"} {
		patch(t, pvc, func() { pvc.Spec.Resources.Requests["storage"] = resource.MustParse(size) })
		awaitObject(t, pvc, "it has grown to "+size, func() bool {
			isResizing := len(pvc.Status.AllocatedResourceStatuses) > 0
			return pvc.Status.Capacity.Storage().String() == size && !isResizing
		})
	}

	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: pvc.Spec.VolumeName}}
	awaitObject(t, volume, "it has grown to 3Gi", func() bool {
		return volume.Spec.Capacity.Storage().String() == "3Gi"
	})
}

// An ephemeral volume gets a PVC, which is deleted with the pod.
func TestEphemeralVolume(t *testing.T) {
	t.Parallel()
	pod := createPod(t, namespace(t), podYAML{
		spec: `volumes: [{name: v, ephemeral: {volumeClaimTemplate: {
			spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}]`,
		container: "volumeMounts: [{name: v, mountPath: /v}]",
	})
	awaitPodSummary(t, pod, podIsReady)
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: objectMeta(pod.Namespace, pod.Name+"-v")}
	awaitObject(t, pvc, "it is bound", func() bool { return pvc.Status.Phase == corev1.ClaimBound })

	harness.Must(t, c.Delete(t.Context(), pod))

	awaitGone(t, pvc)
}

// Each Service of type LoadBalancer gets its own address, unless it names another implementation.
func TestLoadBalancers(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	createBalancer := func(spec corev1.ServiceSpec) *corev1.Service {
		spec.Type = corev1.ServiceTypeLoadBalancer
		spec.Ports = []corev1.ServicePort{{Port: 80}}
		service := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: ns, GenerateName: "s"}, Spec: spec}
		create(t, service)
		return service
	}
	awaitIP := func(service *corev1.Service, prefix string) string {
		awaitObject(t, service, "its address begins with "+prefix, func() bool {
			ingress := service.Status.LoadBalancer.Ingress
			return len(ingress) > 0 && strings.HasPrefix(ingress[0].IP, prefix)
		})
		return service.Status.LoadBalancer.Ingress[0].IP
	}

	ofOtherClass := createBalancer(corev1.ServiceSpec{LoadBalancerClass: new("example.com/other")})
	withFixedIP := createBalancer(corev1.ServiceSpec{LoadBalancerIP: "203.0.113.9"})
	awaitIP(withFixedIP, "203.0.113.9")

	const addressPool = "198.18."
	first := createBalancer(corev1.ServiceSpec{})
	firstIP := awaitIP(first, addressPool)
	second := createBalancer(corev1.ServiceSpec{})
	if awaitIP(second, addressPool) == firstIP {
		t.Errorf("two Services have the address %s", firstIP)
	}

	// A deletion or a change of the type releases the load balancer.
	harness.Must(t, c.Delete(t.Context(), first))
	awaitGone(t, first)
	patch(t, second, func() { second.Spec.Type = corev1.ServiceTypeNodePort })
	for _, service := range []*corev1.Service{second, ofOtherClass} {
		awaitObject(t, service, "it has no finalizer and no address", func() bool {
			return len(service.Finalizers) == 0 && len(service.Status.LoadBalancer.Ingress) == 0
		})
	}
}
