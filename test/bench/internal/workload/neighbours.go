// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// NewSecrets returns the Secret of App i. Every tenth App has a large one too that nobody reads, like that of a Helm release.
func NewSecrets(i int) []*corev1.Secret {
	app, d := NewApp(i), newDice(ofSecret, i)
	secret := func(name, key string, size int) *corev1.Secret {
		return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: app.Namespace, Name: name}, Data: map[string][]byte{key: []byte(d.hex(size))}}
	}
	all := []*corev1.Secret{secret(app.Name, "PASSWORD", 48)}
	if i%10 == 0 {
		all = append(all, secret(app.Name+"-release", "release", 16_000))
	}
	return all
}

// NewPods returns the pods of App i, with what Kubernetes' controllers and a kubelet add.
func NewPods(i int) []*corev1.Pod {
	app, d := NewApp(i), newDice(ofPod, i)
	hash, uid := d.hex(10), strings.Join([]string{d.hex(8), d.hex(4), d.hex(4), d.hex(4), d.hex(12)}, "-")
	set := &metav1.ObjectMeta{Name: app.Name + "-" + hash, UID: types.UID(uid)}
	var pods []*corev1.Pod
	for range app.Spec.Replicas {
		pod := &corev1.Pod{ObjectMeta: *app.ObjectMeta.DeepCopy(), Spec: *app.Spec.Pod.DeepCopy()}
		pod.GenerateName, pod.Name = set.Name+"-", set.Name+"-"+d.hex(5)
		pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = hash
		pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("ReplicaSet"))}
		run(pod, d)
		pods = append(pods, pod)
	}
	return pods
}

// run gives a pod a node and the status of running containers.
func run(pod *corev1.Pod, d dice) {
	node, since := 1+d.IntN(200), metav1.Unix(1_700_000_000+d.Int64N(10_000_000), 0)
	pod.Spec.NodeName = fmt.Sprint("node-", node)
	status := &pod.Status
	status.Phase, status.QOSClass, status.StartTime = corev1.PodRunning, corev1.PodQOSBurstable, &since
	status.HostIP, status.PodIP = fmt.Sprint("192.0.2.", node), fmt.Sprintf("10.244.%d.%d", node, 1+d.IntN(250))
	for _, t := range []corev1.PodConditionType{corev1.PodReadyToStartContainers, corev1.PodInitialized, corev1.PodReady, corev1.ContainersReady, corev1.PodScheduled} {
		status.Conditions = append(status.Conditions, corev1.PodCondition{Type: t, Status: corev1.ConditionTrue, LastTransitionTime: since})
	}
	for i, c := range slices.Concat(pod.Spec.Containers, pod.Spec.InitContainers) {
		s := corev1.ContainerStatus{Name: c.Name, Ready: true, Image: c.Image, ImageID: c.Image + "@sha256:" + d.hex(64), ContainerID: "containerd://" + d.hex(64)}
		if i < len(pod.Spec.Containers) {
			s.State.Running = &corev1.ContainerStateRunning{StartedAt: since}
			status.ContainerStatuses = append(status.ContainerStatuses, s)
		} else {
			s.State.Terminated = &corev1.ContainerStateTerminated{Reason: "Completed", StartedAt: since, FinishedAt: since}
			status.InitContainerStatuses = append(status.InitContainerStatuses, s)
		}
	}
}
