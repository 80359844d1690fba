// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// +kubebuilder:validation:XValidation:rule="!(has(self.id) && has(self.name))",message="set either id or name"
type BucketSpec struct {
	ID                 string  `json:"id,omitempty"`
	Name               string  `json:"name,omitempty"`
	DeletionProtection bool    `json:"deletionProtection,omitempty"`
	Backup             *Backup `json:"backup,omitempty"`
	Mirror             *Mirror `json:"mirror,omitempty"`
	Notify             *Notify `json:"notify,omitempty"`
}

type Backup struct {
	Enabled  bool   `json:"enabled"`
	Schedule string `json:"schedule,omitempty"`
}

type Mirror struct {
	// +kubebuilder:validation:Format=uri
	URL    string  `json:"url"`
	Prefix *string `json:"prefix,omitempty"`
}

type Notify struct {
	// +kubebuilder:validation:MaxLength=200
	// +kubebuilder:validation:XValidation:rule="isURL(self)"
	URL   string  `json:"url"`
	Topic *string `json:"topic,omitempty"`
}

type BucketStatus struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
}

// +kubebuilder:object:root=true
// +kubebuilder:subresource:status

type Bucket struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec BucketSpec `json:"spec"`
	// +optional
	Status BucketStatus `json:"status,omitzero"`
}

// +kubebuilder:object:root=true

type BucketList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitzero"`
	Items           []Bucket `json:"items"`
}

func init() {
	SchemeBuilder.Register(func(scheme *runtime.Scheme) error {
		scheme.AddKnownTypes(SchemeGroupVersion, &Bucket{}, &BucketList{})
		return nil
	})
}
