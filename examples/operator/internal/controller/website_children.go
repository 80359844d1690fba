// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"crypto/sha256"
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/wherry-dev/wherry/examples/operator/api/v1alpha1"
)

// desiredDeployment returns the Deployment that serves the page of obj.
//
// Set only the fields that you care about. The others, such as the API server's defaults, keep
// their values in the cluster. If you stop setting a field here, it is removed there.
func desiredDeployment(obj *v1alpha1.Website, secret *corev1.Secret) *appsv1.Deployment {
	container := webServer(obj.Spec.HTML)

	var podAnnotations map[string]string
	if obj.Spec.SecretName != "" {
		source := &corev1.SecretEnvSource{Name: secret.Name}
		container.EnvFrom = []corev1.EnvFromSource{{SecretRef: source}}

		// Pods read their environment only when they start. With this hash in their template,
		// the Deployment replaces them whenever the Secret changes. The UID is a salt: without
		// it, anyone who can read the Deployment could check guessed passwords against the hash.
		hash := sha256.Sum256(fmt.Appendf(nil, "%q %q", secret.UID, secret.Data))
		podAnnotations = map[string]string{
			"web.example.com/secret-hash": fmt.Sprintf("%x", hash),
		}
	}

	return &appsv1.Deployment{
		Namespace: obj.Namespace,
		Name:      obj.Name,
		Spec: appsv1.DeploymentSpec{
			Replicas: obj.Spec.Replicas,
			Selector: &metav1.LabelSelector{MatchLabels: selectorLabels(obj)},
			Template: corev1.PodTemplateSpec{
				Labels:      podLabels(obj),
				Annotations: podAnnotations,
				Spec: corev1.PodSpec{
					Containers: []corev1.Container{container},

					// The container's root file system is read-only, so the page needs a volume.
					Volumes: []corev1.Volume{{
						Name:     "page",
						EmptyDir: &corev1.EmptyDirVolumeSource{},
					}},

					// The pods never call the Kubernetes API, so they need no credentials.
					AutomountServiceAccountToken: new(false),
				},
			},
		},
	}
}

// webServer returns a container that serves html on port 8080.
func webServer(html string) corev1.Container {
	// The first process of a container ignores SIGTERM unless it has a handler, and httpd has
	// none. So the shell stays the first process, and exits on that signal.
	const script = `trap exit TERM; printf %s "$HTML" >/page/index.html || exit; ` +
		`httpd -f -p 8080 -h /page & wait $!`

	return corev1.Container{
		Name:  "web",
		Image: "docker.io/library/busybox:1.37",

		// Kubernetes expands $(NAME) in the value of a variable, so each $ must be escaped.
		Env:          []corev1.EnvVar{{Name: "HTML", Value: strings.ReplaceAll(html, "$", "$$")}},
		Command:      []string{"sh", "-c", script},
		VolumeMounts: []corev1.VolumeMount{{Name: "page", MountPath: "/page"}},

		// The Service sends requests to a pod only while this probe succeeds.
		ReadinessProbe: &corev1.Probe{
			HTTPGet: &corev1.HTTPGetAction{Port: intstr.FromInt32(8080)},
		},

		// A namespace with a quota on CPU or memory rejects pods that do not set these.
		Resources: corev1.ResourceRequirements{
			Requests: corev1.ResourceList{
				"cpu":    resource.MustParse("10m"),
				"memory": resource.MustParse("16Mi"),
			},
			Limits: corev1.ResourceList{
				"cpu":    resource.MustParse("100m"),
				"memory": resource.MustParse("64Mi"),
			},
		},

		// These settings meet the "restricted" Pod Security Standard. The image would run as
		// root, so they choose the unprivileged user 65534.
		SecurityContext: &corev1.SecurityContext{
			RunAsNonRoot:             new(true),
			RunAsUser:                new(int64(65534)),
			RunAsGroup:               new(int64(65534)),
			AllowPrivilegeEscalation: new(false),
			ReadOnlyRootFilesystem:   new(true),
			Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			SeccompProfile: &corev1.SeccompProfile{
				Type: corev1.SeccompProfileTypeRuntimeDefault,
			},
		},
	}
}

// desiredService returns the Service that makes the pods of obj reachable on port 80.
func desiredService(obj *v1alpha1.Website) *corev1.Service {
	return &corev1.Service{
		Namespace: obj.Namespace,
		Name:      obj.Name,
		Spec: corev1.ServiceSpec{
			Selector: selectorLabels(obj),
			Ports:    []corev1.ServicePort{{Port: 80, TargetPort: intstr.FromInt32(8080)}},
		},
	}
}

// podLabels returns the labels of the pods of obj. Add further labels here.
func podLabels(obj *v1alpha1.Website) map[string]string {
	return selectorLabels(obj)
}

// selectorLabels returns the labels by which the Deployment and the Service select the pods of obj.
// Never change them: the Deployment's selector is immutable, and the Service would lose its pods.
//
// Keep app.kubernetes.io/instance out of them. A StatefulSet copies its selector to its PVCs, and
// Argo CD can mistake a PVC with that label for one of its own objects, and delete it.
func selectorLabels(obj *v1alpha1.Website) map[string]string {
	return map[string]string{
		"app.kubernetes.io/name":      "website",
		"app.kubernetes.io/component": "web",

		"web.example.com/website": obj.Name,
	}
}
