// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database

import (
	"cmp"
	"crypto/rand"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Password builds a Secret with a new random password.
func Password(db *Database) *corev1.Secret {
	return &corev1.Secret{
		Namespace: db.Namespace,
		Name:      secretName(db),
		Data:      map[string][]byte{"password": []byte(rand.Text())},
	}
}

func secretName(db *Database) string { return cmp.Or(db.Spec.ExistingSecret, db.Name+"-password") }

// Server builds a StatefulSet with one pod, which refers to password by its name.
func Server(db *Database, password *corev1.Secret) *appsv1.StatefulSet {
	secretRef := &corev1.SecretEnvSource{Name: password.Name}
	container := corev1.Container{
		Name:         "server",
		Image:        "example.com/database:" + db.Spec.Version,
		EnvFrom:      []corev1.EnvFromSource{{SecretRef: secretRef}},
		VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data"}},
	}
	claim := corev1.PersistentVolumeClaim{
		// Many operators set a label like this, even though claim templates are immutable.
		Name:   "data",
		Labels: map[string]string{"version": db.Spec.Version},
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{"storage": db.Spec.Storage}},
		},
	}

	return &appsv1.StatefulSet{
		Namespace: db.Namespace,
		Name:      db.Name,
		Spec: appsv1.StatefulSetSpec{
			Replicas:        new(int32(1)),
			MinReadySeconds: db.Spec.MinReadySeconds,
			Selector:        &metav1.LabelSelector{MatchLabels: map[string]string{"app": db.Name}},
			Template: corev1.PodTemplateSpec{
				Labels: map[string]string{"app": db.Name},
				Spec:   corev1.PodSpec{Containers: []corev1.Container{container}},
			},
			VolumeClaimTemplates: []corev1.PersistentVolumeClaim{claim},
		},
	}
}
