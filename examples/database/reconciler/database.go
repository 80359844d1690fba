// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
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

// Database is an application with its PostgreSQL database. Its CRD is in crd.yaml.
//
// The markers restrict its name, because its children's names are longer than its own, and some of
// them must be DNS labels.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:validation:XValidation:rule="self.metadata.name.size() <= 40",message="the name must have at most 40 characters"
// +kubebuilder:validation:XValidation:rule="self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')",message="the name must be a DNS label that starts with a letter"
// +kubebuilder:printcolumn:name=Ready,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name=Message,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
type Database struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec Spec `json:"spec"`

	// The default stops tools such as Flux from treating a new Database as ready before the operator
	// has seen it.
	// +kubebuilder:default={observedGeneration:-1}
	Status Status `json:"status,omitzero"`
}

// Spec is the desired state of a Database.
// +kubebuilder:object:generate=true
type Spec struct {
	// Image is the application's container image. When run with the argument "migrate", it must bring
	// the tables up to date and exit.
	// +kubebuilder:validation:MinLength=1
	Image string `json:"image"`

	// Storage is the size of each of the two volumes, one for data and one for backups. It can be
	// increased if the storage class allows volume expansion.
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^[1-9][0-9]{0,5}(Mi|Gi|Ti)$`
	Storage resource.Quantity `json:"storage"`

	// StorageClass is the class of both volumes. It defaults to the cluster's default class.
	StorageClass *string `json:"storageClass,omitempty"`

	// Replicas is the number of application pods.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:default=1
	Replicas int32 `json:"replicas,omitempty"`

	// MaxReplicas enables an autoscaler if it is greater than Replicas. The autoscaler then keeps the
	// replica count between the two.
	// +kubebuilder:validation:Minimum=0
	MaxReplicas int32 `json:"maxReplicas,omitempty"`
}

// Status is the observed state of a Database. keep.Status writes it.
// +kubebuilder:object:generate=true
type Status struct {
	// ObservedGeneration is the generation of the spec that the conditions describe.
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// Conditions say whether the Database is ready, and if not, why.
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// DatabaseList is a list of Databases.
// +kubebuilder:object:root=true
type DatabaseList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Database `json:"items"`
}

// NewScheme returns a scheme with Database and the kinds of its children.
func NewScheme() (*runtime.Scheme, error) {
	scheme := runtime.NewScheme()

	version := schema.GroupVersion{Group: "data.example.com", Version: "v1"}
	scheme.AddKnownTypes(version, &Database{}, &DatabaseList{})
	metav1.AddToGroupVersion(scheme, version)

	groups := runtime.NewSchemeBuilder(
		corev1.AddToScheme,
		appsv1.AddToScheme,
		batchv1.AddToScheme,
		autoscalingv2.AddToScheme,
		rbacv1.AddToScheme,
	)
	return scheme, groups.AddToScheme(scheme)
}
