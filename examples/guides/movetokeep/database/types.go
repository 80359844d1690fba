// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Database is a server with a volume and a password.
type Database struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec   Spec   `json:"spec"`
	Status Status `json:"status,omitzero"`
}

// Spec is the desired state of a Database.
type Spec struct {
	Version         string            `json:"version"`
	Storage         resource.Quantity `json:"storage"`
	MinReadySeconds int32             `json:"minReadySeconds,omitempty"`

	// ExistingSecret names a Secret with the password. Without it, the operator generates one.
	ExistingSecret string `json:"existingSecret,omitempty"`
}

// Status is the observed state of a Database.
type Status struct {
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	Phase      string             `json:"phase,omitempty"`
}

// DatabaseList is a list of Databases.
type DatabaseList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitzero"`
	Items           []Database `json:"items"`
}

// AddToScheme registers Database and DatabaseList.
func AddToScheme(scheme *runtime.Scheme) error {
	version := schema.GroupVersion{Group: "db.example.com", Version: "v1"}
	scheme.AddKnownTypes(version, &Database{}, &DatabaseList{})
	metav1.AddToGroupVersion(scheme, version)
	return nil
}

// DeepCopy returns a copy that shares no memory with d.
func (d *Database) DeepCopy() *Database {
	c := *d
	d.DeepCopyInto(&c.ObjectMeta)
	c.Spec.Storage = d.Spec.Storage.DeepCopy()
	c.Status.Conditions = slices.Clone(d.Status.Conditions)
	return &c
}

// DeepCopyObject implements runtime.Object.
func (d *Database) DeepCopyObject() runtime.Object { return d.DeepCopy() }

// DeepCopyObject implements runtime.Object.
func (l *DatabaseList) DeepCopyObject() runtime.Object {
	c := *l
	l.DeepCopyInto(&c.ListMeta)
	c.Items = slices.Clone(l.Items)
	for i := range c.Items {
		c.Items[i] = *l.Items[i].DeepCopy()
	}
	return &c
}
