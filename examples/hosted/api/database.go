// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package api

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Database is a database at a provider.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name=Ready,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name=Status,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
// +kubebuilder:printcolumn:name=ID,type=string,JSONPath=`.status.id`
type Database struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec DatabaseSpec `json:"spec"`

	// The default keeps tools such as Flux from taking a new Database for ready before the operator
	// has seen it.
	// +kubebuilder:default={observedGeneration:-1}
	Status DatabaseStatus `json:"status,omitzero"`
}

// DatabaseSpec is what a user wants.
type DatabaseSpec struct {
	// Gigabytes is the size of the database.
	// +kubebuilder:validation:Minimum=1
	Gigabytes int `json:"gigabytes"`

	// Credentials names a Secret in the same namespace. Its key "token" has the token for the
	// provider.
	// +kubebuilder:validation:MinLength=1
	Credentials string `json:"credentials"`

	// DeletionPolicy says what happens to the database when this object is deleted. Retain, the
	// default, leaves it at the provider. Delete deletes it with all its data.
	//
	// The Secrets with the password are deleted even with Retain, so copy the password first.
	// +kubebuilder:validation:Enum=Retain;Delete
	// +kubebuilder:default=Retain
	DeletionPolicy string `json:"deletionPolicy,omitempty"`
}

// DatabaseStatus is what the operator has seen and done.
type DatabaseStatus struct {
	// ObservedGeneration and Conditions are written by keep.Status.
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`

	// ID is the provider's ID of the database. It is only for display: the operator finds the
	// database by name, because a crash or a restore can lose the status.
	ID string `json:"id,omitempty"`

	// Gigabytes is the last size from the spec that the provider has accepted. With it, the
	// operator can tell a change of the spec from a change at the provider.
	Gigabytes int `json:"gigabytes,omitempty"`

	// PasswordResourceVersion is the version of the Secret whose password the provider has. The
	// provider never returns a password, so this is how the operator notices a new one.
	PasswordResourceVersion string `json:"passwordResourceVersion,omitempty"`
}

// DatabaseList is a list of Databases.
// +kubebuilder:object:root=true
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
