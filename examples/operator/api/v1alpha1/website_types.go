// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// The comments that start with a plus sign are markers. make generate turns the types and their
// markers into the CRD, so run it after each change to this file. The comment on a type or a field
// becomes its description, which kubectl explain shows.

// WebsiteSpec is the state that the user asks for.
type WebsiteSpec struct {
	// These fields are an example. Replace them with your own.

	// html is the page that the pods serve. The default is a greeting.
	// +kubebuilder:validation:MaxLength=65536
	// +optional
	HTML string `json:"html,omitempty"`

	// replicas is how many pods serve the page.
	// +kubebuilder:default=1
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=100
	// +optional
	Replicas *int32 `json:"replicas,omitempty"`

	// secretName names a Secret in the same namespace. The pods get its keys as environment
	// variables, and restart when it changes.
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9][-.a-z0-9]*$`
	// +optional
	SecretName string `json:"secretName,omitempty"`
}

// WebsiteStatus is the state that the controller last observed.
type WebsiteStatus struct {
	// Give each field the marker +optional. The status has a default, so a required field makes
	// the CRD invalid.

	// observedGeneration is the generation of the spec that the rest of the status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// conditions always include Ready. While Ready is False, they also include Reconciling if the
	// operator is still working, or Stalled if a person must act.
	// +listType=map
	// +listMapKey=type
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// The next markers declare the kind, give it a status that is written separately from its spec,
// and choose the columns that kubectl get prints.

// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:path=websites,scope=Namespaced
// +kubebuilder:printcolumn:name=Ready,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name=Status,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
// +kubebuilder:printcolumn:name=Age,type=date,JSONPath=`.metadata.creationTimestamp`

// Website is a resource of web.example.com.
type Website struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	// spec is the state that the user asks for.
	// +required
	Spec WebsiteSpec `json:"spec"`

	// status is the state that the controller last observed. Its default makes tools such as Helm
	// and Flux wait until the operator has seen a new object.
	// +kubebuilder:default={"observedGeneration":-1}
	// +optional
	Status WebsiteStatus `json:"status,omitzero"`
}

// +kubebuilder:object:root=true

// WebsiteList is a list of Website objects.
type WebsiteList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitzero"`
	Items           []Website `json:"items"`
}

// init registers both types, so that AddToScheme teaches clients to encode and decode them.
func init() {
	SchemeBuilder.Register(func(scheme *runtime.Scheme) error {
		scheme.AddKnownTypes(SchemeGroupVersion, &Website{}, &WebsiteList{})
		return nil
	})
}
