// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package api

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Database is a database at a provider.
type Database struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              DatabaseSpec   `json:"spec"`
	Status            DatabaseStatus `json:"status,omitzero"`
}

// DatabaseSpec is what a user wants.
type DatabaseSpec struct {
	// Gigabytes is the size.
	Gigabytes int `json:"gigabytes"`
	// Credentials names a Secret in the same namespace. Its key "token" has the token for the provider.
	Credentials string `json:"credentials"`
	// DeletionPolicy says what becomes of the database when this object is deleted: Retain, which is the default, or Delete.
	DeletionPolicy string `json:"deletionPolicy,omitempty"`
}

// DatabaseStatus is what the operator has seen and done.
type DatabaseStatus struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
	// ID is what the provider calls the database.
	ID string `json:"id,omitempty"`
	// Gigabytes is the last size of the spec that the provider has accepted.
	Gigabytes int `json:"gigabytes,omitempty"`
	// PasswordResourceVersion is the version of the Secret whose password the provider has.
	PasswordResourceVersion string `json:"passwordResourceVersion,omitempty"`
}

// DatabaseList is a list of Databases.
type DatabaseList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Database `json:"items"`
}

// AddToScheme adds the kind to a scheme.
func AddToScheme(scheme *runtime.Scheme) error {
	version := schema.GroupVersion{Group: "hosted.example.com", Version: "v1"}
	scheme.AddKnownTypes(version, &Database{}, &DatabaseList{})
	metav1.AddToGroupVersion(scheme, version)
	return nil
}

// DeepCopy returns a copy that shares nothing. In a project, make generate writes this method and the two below.
func (d *Database) DeepCopy() *Database {
	out := *d
	d.DeepCopyInto(&out.ObjectMeta)
	out.Status.Conditions = slices.Clone(d.Status.Conditions)
	return &out
}

// DeepCopyObject implements runtime.Object.
func (d *Database) DeepCopyObject() runtime.Object { return d.DeepCopy() }

// DeepCopyObject implements runtime.Object.
func (l *DatabaseList) DeepCopyObject() runtime.Object {
	out := *l
	l.DeepCopyInto(&out.ListMeta)
	out.Items = make([]Database, len(l.Items))
	for i := range l.Items {
		out.Items[i] = *l.Items[i].DeepCopy()
	}
	return &out
}
