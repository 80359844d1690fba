// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package api defines the kinds Organization, Team and Application. Their CustomResourceDefinitions
// are in crds.yaml.
//
// +groupName=gitea.example.com
// +versionName=v1
// +kubebuilder:object:generate=true
package api

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Management says what the operator may do with an organization or a team.
type Management struct {
	// DeletionPolicy says whether deleting the object destroys the resource in Gitea. An organization
	// takes all its teams with it, whatever their policy is.
	// +kubebuilder:validation:Enum=Retain;Delete
	// +kubebuilder:default=Retain
	DeletionPolicy string `json:"deletionPolicy,omitempty"`

	// ImportID is Gitea's ID of an existing resource, which the object takes over.
	ImportID string `json:"importID,omitempty"`

	// ObserveOnly makes the operator report how the resource differs, instead of changing it.
	ObserveOnly bool `json:"observeOnly,omitempty"`

	// Suspend stops all calls to Gitea, except those that the object's deletion requires.
	Suspend bool `json:"suspend,omitempty"`
}

// Credentials chooses the Gitea user as whom the operator acts.
type Credentials struct {
	// TokenSecretName names a Secret in this namespace whose key "token" holds an access token.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="is immutable"
	TokenSecretName string `json:"tokenSecretName"`
}

// Status is the part of the status that all three kinds have.
type Status struct {
	// ID is Gitea's ID of the resource.
	ID string `json:"id,omitempty"`

	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
}

// Organization manages an organization in Gitea.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name=Ready,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name=Status,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
type Organization struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec OrganizationSpec `json:"spec"`
	// +kubebuilder:default={observedGeneration:-1}
	Status Status `json:"status,omitzero"`
}

// OrganizationSpec is the desired state of an Organization.
type OrganizationSpec struct {
	Management  `json:",inline"`
	Credentials `json:",inline"`

	// +kubebuilder:validation:MinLength=1
	Name     string `json:"name"`
	FullName string `json:"fullName,omitempty"`
}

// Team manages a team of an Organization.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name=Ready,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name=Status,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
type Team struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec TeamSpec `json:"spec"`
	// +kubebuilder:default={observedGeneration:-1}
	Status TeamStatus `json:"status,omitzero"`
}

// TeamSpec is the desired state of a Team.
type TeamSpec struct {
	Management `json:",inline"`

	// Organization names the Organization in this namespace to which the team belongs.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="is immutable"
	Organization string `json:"organization"`

	// +kubebuilder:validation:MinLength=1
	Name string `json:"name"`

	// Units maps the parts of a repository, such as repo.code, to the access read or write.
	// +kubebuilder:validation:MinProperties=1
	Units map[string]string `json:"units"`
}

// TeamStatus is the observed state of a Team.
type TeamStatus struct {
	Status `json:",inline"`

	// OrganizationID and TokenSecretName are copied from the Organization, so that the team can still
	// be deleted when that object is gone.
	OrganizationID  string `json:"organizationID,omitempty"`
	TokenSecretName string `json:"tokenSecretName,omitempty"`
}

// Application manages an OAuth application in Gitea, which is deleted with the object. The Secret
// NAME-oauth has its client ID and client secret.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name=Ready,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name=Status,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
type Application struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec ApplicationSpec `json:"spec"`
	// +kubebuilder:default={observedGeneration:-1}
	Status Status `json:"status,omitzero"`
}

// ApplicationSpec is the desired state of an Application.
type ApplicationSpec struct {
	Credentials `json:",inline"`

	// +kubebuilder:validation:MinItems=1
	RedirectURIs []string `json:"redirectURIs"`
}

// OrganizationList is a list of Organizations.
// +kubebuilder:object:root=true
type OrganizationList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitzero"`
	Items           []Organization `json:"items"`
}

// TeamList is a list of Teams.
// +kubebuilder:object:root=true
type TeamList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitzero"`
	Items           []Team `json:"items"`
}

// ApplicationList is a list of Applications.
// +kubebuilder:object:root=true
type ApplicationList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitzero"`
	Items           []Application `json:"items"`
}

// AddToScheme adds the kinds to a scheme.
func AddToScheme(scheme *runtime.Scheme) error {
	version := schema.GroupVersion{Group: "gitea.example.com", Version: "v1"}
	scheme.AddKnownTypes(version, &Organization{}, &OrganizationList{}, &Team{}, &TeamList{}, &Application{}, &ApplicationList{})
	metav1.AddToGroupVersion(scheme, version)
	return nil
}
