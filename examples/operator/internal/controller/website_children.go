// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"crypto/sha256"
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/wherry-dev/wherry/controller/keep"

	"github.com/wherry-dev/wherry/examples/operator/api/v1alpha1"
)

// desiredDeployment has the fields that this controller sets. All other fields, such as defaults, keep their values.
// A field that is no longer set here is removed.
func desiredDeployment(obj *v1alpha1.Website, secret *corev1.Secret) *appsv1.Deployment {
	container := corev1.Container{
		Name:    "web",
		Image:   "docker.io/library/busybox:1.37",
		Env:     []corev1.EnvVar{{Name: "HTML", Value: strings.ReplaceAll(obj.Spec.HTML, "$", "$$")}}, // or $(NAME) is expanded
		Command: []string{"sh", "-c", `printf %s "$HTML" >/tmp/index.html && exec httpd -f -p 8080 -h /tmp`},
	}
	pod := metav1.ObjectMeta{Labels: podLabels(obj)}
	if obj.Spec.SecretName != "" {
		source := &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: secret.Name}}
		container.EnvFrom = []corev1.EnvFromSource{{SecretRef: source}}
		// Pods read their environment only when they start, so a new hash replaces them. The UID keeps others from testing guesses.
		hash := sha256.Sum256(fmt.Appendf(nil, "%q %q", secret.UID, secret.Data))
		pod.Annotations = map[string]string{"web.example.com/secret-hash": fmt.Sprintf("%x", hash)}
	}
	return &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: obj.Namespace, Name: obj.Name},
		Spec: appsv1.DeploymentSpec{
			Replicas: obj.Spec.Replicas,
			Selector: &metav1.LabelSelector{MatchLabels: podLabels(obj)},
			Template: corev1.PodTemplateSpec{ObjectMeta: pod, Spec: corev1.PodSpec{Containers: []corev1.Container{container}}},
		},
	}
}

func desiredService(obj *v1alpha1.Website) *corev1.Service {
	return &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: obj.Namespace, Name: obj.Name},
		Spec:       corev1.ServiceSpec{Selector: podLabels(obj), Ports: []corev1.ServicePort{{Port: 80, TargetPort: intstr.FromInt32(8080)}}},
	}
}

func podLabels(obj *v1alpha1.Website) map[string]string {
	return map[string]string{"app.kubernetes.io/name": "website", "app.kubernetes.io/instance": obj.Name}
}

// checkRollout returns nil when all pods of the Deployment are up to date and available.
func checkRollout(deployment *appsv1.Deployment) error {
	want, status := *deployment.Spec.Replicas, deployment.Status
	if status.ObservedGeneration < deployment.Generation {
		return keep.Waiting("RollingOut", "the rollout has not begun")
	}
	for _, c := range status.Conditions {
		if c.Type == appsv1.DeploymentProgressing && c.Status == corev1.ConditionFalse {
			return keep.Stalled(c.Reason, "%s", c.Message)
		}
	}
	if status.UpdatedReplicas < max(want, status.Replicas) || status.AvailableReplicas < want {
		return keep.Waiting("RollingOut", "%d of %d pods are up to date, %d are available", status.UpdatedReplicas, status.Replicas, status.AvailableReplicas)
	}
	return nil
}
