// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// StoreSpec has 16 fields, with those of Storage. That gives more variants than -short tries.
type StoreSpec struct {
	Image       string                       `json:"image"`
	Replicas    *int32                       `json:"replicas,omitempty"`
	Autoscaled  bool                         `json:"autoscaled,omitempty"`
	Resources   *corev1.ResourceRequirements `json:"resources,omitempty"`
	TLS         bool                         `json:"tls,omitempty"`
	Certificate *string                      `json:"certificate,omitempty"`
	Storage     *Storage                     `json:"storage,omitempty"`
	PullPolicy  string                       `json:"pullPolicy,omitempty"`
	Args        []string                     `json:"args,omitempty"`
	Annotations map[string]string            `json:"annotations,omitempty"`
	Port        int32                        `json:"port,omitempty"`
	// +kubebuilder:validation:Enum=info;debug;warn;error
	LogLevel    string `json:"logLevel,omitempty"`
	Protected   bool   `json:"protected,omitempty"`
	PodTemplate string `json:"podTemplate,omitempty"`
}

type Storage struct {
	Size  *resource.Quantity `json:"size,omitempty"`
	Class *string            `json:"class,omitempty"`
}

type StoreStatus struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
}

// +kubebuilder:object:root=true
// +kubebuilder:subresource:status

type Store struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec StoreSpec `json:"spec"`
	// +kubebuilder:default={"observedGeneration":-1}
	// +optional
	Status StoreStatus `json:"status,omitzero"`
}

// +kubebuilder:object:root=true

type StoreList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitzero"`
	Items           []Store `json:"items"`
}

func init() {
	SchemeBuilder.Register(func(scheme *runtime.Scheme) error {
		scheme.AddKnownTypes(SchemeGroupVersion, &Store{}, &StoreList{})
		return nil
	})
}
