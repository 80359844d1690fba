// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Database is an application with its database. Its schema is in crd.yaml.
type Database struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              Spec   `json:"spec"`
	Status            Status `json:"status,omitzero"`
}

// Spec is what a user asks for.
type Spec struct {
	// Image is the application. With the argument "migrate", it brings the tables up to date and exits.
	Image string `json:"image"`
	// Storage is the size of the volumes for data and for backups. It can grow if their class allows that.
	Storage      resource.Quantity `json:"storage"`
	StorageClass *string           `json:"storageClass,omitempty"`
	// Replicas is the number of the application's pods. If MaxReplicas is larger, an autoscaler chooses between the two.
	Replicas    int32 `json:"replicas,omitempty"`
	MaxReplicas int32 `json:"maxReplicas,omitempty"`
}

// Status is written by keep.Status.
type Status struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
}

// DatabaseList is a list of Databases.
type DatabaseList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Database `json:"items"`
}

// DeepCopyObject implements runtime.Object. In a project, controller-gen writes these methods.
func (db *Database) DeepCopyObject() runtime.Object {
	c := *db
	db.DeepCopyInto(&c.ObjectMeta)
	c.Spec.Storage = db.Spec.Storage.DeepCopy()
	if class := db.Spec.StorageClass; class != nil {
		c.Spec.StorageClass = new(*class)
	}
	c.Status.Conditions = slices.Clone(db.Status.Conditions)
	return &c
}

// DeepCopyObject implements runtime.Object.
func (l *DatabaseList) DeepCopyObject() runtime.Object {
	c := *l
	l.DeepCopyInto(&c.ListMeta)
	c.Items = slices.Clone(l.Items)
	for i := range c.Items {
		c.Items[i] = *l.Items[i].DeepCopyObject().(*Database)
	}
	return &c
}

// NewScheme returns a scheme with Database and the kinds of its children.
func NewScheme() (*runtime.Scheme, error) {
	scheme, version := runtime.NewScheme(), schema.GroupVersion{Group: "data.example.com", Version: "v1"}
	scheme.AddKnownTypes(version, &Database{}, &DatabaseList{})
	metav1.AddToGroupVersion(scheme, version)
	groups := runtime.NewSchemeBuilder(
		corev1.AddToScheme, appsv1.AddToScheme, batchv1.AddToScheme, autoscalingv2.AddToScheme, rbacv1.AddToScheme,
	)
	return scheme, groups.AddToScheme(scheme)
}
