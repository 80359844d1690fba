// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package markers

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

//go:generate go run sigs.k8s.io/controller-tools/cmd/controller-gen@v0.23.0 crd:maxDescLen=0 paths=. output:dir=.

// +kubebuilder:validation:XValidation:rule="has(self.bucket) == has(oldSelf.bucket)",message="bucket cannot be added or removed"
type PoolSpec struct {
	// +kubebuilder:validation:XValidation:rule="self == oldSelf"
	Bucket string `json:"bucket,omitempty"`

	// +kubebuilder:default=1
	Replicas *int32 `json:"replicas,omitempty"`

	// +kubebuilder:validation:XValidation:rule="duration(self) > duration('0s')",message="must be a positive duration, such as 90m or 168h"
	TTL *metav1.Duration `json:"ttl,omitempty"`
}

type PoolStatus struct {
	Replicas int32  `json:"replicas,omitempty"`
	Selector string `json:"selector,omitempty"`
}

// +kubebuilder:subresource:status
// +kubebuilder:subresource:scale:specpath=.spec.replicas,statuspath=.status.replicas,selectorpath=.status.selector

type Pool struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec PoolSpec `json:"spec"`

	// +optional
	Status PoolStatus `json:"status,omitzero"`
}
