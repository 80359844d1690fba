// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// NewSecrets returns the Secrets of App i. Besides its own, every tenth App has a large Secret that
// nobody reads, like a Helm release's.
func NewSecrets(i int) []*corev1.Secret {
	app, r := NewApp(i), newRandom(secretStream, i)
	secret := func(name, key string, size int) *corev1.Secret {
		return &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: app.Namespace, Name: name},
			Data:       map[string][]byte{key: []byte(r.hex(size))},
		}
	}

	all := []*corev1.Secret{secret(app.Name, "PASSWORD", 48)}
	if i%10 == 0 {
		all = append(all, secret(app.Name+"-release", "release", 16_000))
	}
	return all
}

// NewPods returns the pods of App i, including the fields that Kubernetes' controllers and a
// kubelet would add.
func NewPods(i int) []*corev1.Pod {
	app, r := NewApp(i), newRandom(podStream, i)
	hash := r.hex(10)
	uid := strings.Join([]string{r.hex(8), r.hex(4), r.hex(4), r.hex(4), r.hex(12)}, "-")
	replicaSet := &metav1.ObjectMeta{Name: app.Name + "-" + hash, UID: types.UID(uid)}

	var pods []*corev1.Pod
	for range app.Spec.Replicas {
		pod := &corev1.Pod{ObjectMeta: *app.ObjectMeta.DeepCopy(), Spec: *app.Spec.Pod.DeepCopy()}
		pod.GenerateName = replicaSet.Name + "-"
		pod.Name = pod.GenerateName + r.hex(5)
		pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = hash
		owner := metav1.NewControllerRef(replicaSet, appsv1.SchemeGroupVersion.WithKind("ReplicaSet"))
		pod.OwnerReferences = []metav1.OwnerReference{*owner}
		markRunning(pod, r)
		pods = append(pods, pod)
	}
	return pods
}

// markRunning assigns pod to a node and sets the status that a kubelet reports for a healthy pod.
func markRunning(pod *corev1.Pod, r random) {
	node := 1 + r.IntN(200)
	started := metav1.Unix(1_700_000_000+r.Int64N(10_000_000), 0) // within about four months
	pod.Spec.NodeName = fmt.Sprint("node-", node)
	pod.Status = corev1.PodStatus{
		Phase:     corev1.PodRunning,
		QOSClass:  corev1.PodQOSBurstable,
		StartTime: &started,
		HostIP:    fmt.Sprint("192.0.2.", node),
		PodIP:     fmt.Sprintf("10.244.%d.%d", node, 1+r.IntN(250)),
	}

	conditionTypes := []corev1.PodConditionType{
		corev1.PodReadyToStartContainers, corev1.PodInitialized, corev1.PodReady,
		corev1.ContainersReady, corev1.PodScheduled,
	}
	for _, conditionType := range conditionTypes {
		pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{
			Type:               conditionType,
			Status:             corev1.ConditionTrue,
			LastTransitionTime: started,
		})
	}

	for _, container := range pod.Spec.Containers {
		status := readyStatus(container, r)
		status.State.Running = &corev1.ContainerStateRunning{StartedAt: started}
		pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses, status)
	}
	for _, container := range pod.Spec.InitContainers {
		status := readyStatus(container, r)
		status.State.Terminated = &corev1.ContainerStateTerminated{
			Reason:     "Completed",
			StartedAt:  started,
			FinishedAt: started,
		}
		pod.Status.InitContainerStatuses = append(pod.Status.InitContainerStatuses, status)
	}
}

func readyStatus(container corev1.Container, r random) corev1.ContainerStatus {
	return corev1.ContainerStatus{
		Name:        container.Name,
		Ready:       true,
		Image:       container.Image,
		ImageID:     container.Image + "@sha256:" + r.hex(64),
		ContainerID: "containerd://" + r.hex(64),
	}
}
