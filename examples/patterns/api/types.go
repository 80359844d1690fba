// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package api

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// The lines that start with "+" are markers, from which controller-gen generates crds.yaml. The
// reconcilers rely on their validation, so copy the markers along with the types.
//
// Most kinds default their status to an observedGeneration of -1, which stops tools such as Flux
// from treating a new object as ready before the operator has seen it. In those kinds, keep.Status
// writes ObservedGeneration and Conditions.

// Backup runs a Job on a schedule. Its name is limited to 52 characters, because the names of its
// Jobs are 11 characters longer and must not exceed 63.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:validation:XValidation:rule="self.metadata.name.size() <= 52",message="the name must have at most 52 characters"
type Backup struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec BackupSpec `json:"spec"`

	// +kubebuilder:default={observedGeneration:-1}
	Status BackupStatus `json:"status,omitzero"`
}

// BackupSpec specifies what to run and when.
type BackupSpec struct {
	// Hours is the interval between runs. If it is 24, they start at midnight UTC.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=8760
	Hours int `json:"hours"`

	// History is how many of the newest Jobs are kept.
	// +kubebuilder:validation:Minimum=1
	History int `json:"history"`

	// Job is what each run executes.
	Job Job `json:"job"`
}

// Job is the part of a Kubernetes Job that a user may choose. It is not a whole JobSpec, because
// the operator creates the Job with its own rights.
type Job struct {
	// Image is the container image to run. Its user must be numeric, and not root.
	// +kubebuilder:validation:MinLength=1
	Image string `json:"image"`

	// Args are the arguments of the image's entrypoint.
	Args []string `json:"args,omitempty"`
}

// BackupStatus records when the Backup last ran. Its conditions describe the newest Job.
type BackupStatus struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`

	// LastRun is the scheduled time of the last Job that was created.
	LastRun metav1.Time `json:"lastRun,omitzero"`

	// LastSuccess is the scheduled time of the last Job that was seen to succeed.
	LastSuccess metav1.Time `json:"lastSuccess,omitzero"`
}

// Restart replaces the pods of a StatefulSet once, one at a time. Its name is limited to 55
// characters, because the name of its Job is 8 characters longer and must not exceed 63.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:validation:XValidation:rule="self.metadata.name.size() <= 55",message="the name must have at most 55 characters"
type Restart struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	// The spec is immutable, so that all phases see the same one.
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="create a new Restart instead"
	Spec RestartSpec `json:"spec"`

	// +kubebuilder:default={observedGeneration:-1}
	Status RestartStatus `json:"status,omitzero"`
}

// RestartSpec specifies what to restart.
type RestartSpec struct {
	// StatefulSet names a StatefulSet in the same namespace.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	StatefulSet string `json:"statefulSet"`

	// Job is an optional Job that must complete before the first pod is deleted.
	Job *Job `json:"job,omitempty"`
}

// RestartStatus holds everything that a restarted operator needs to resume the workflow.
type RestartStatus struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`

	// Phase is Preparing, Planning, Deleting, Starting, Succeeded or Failed.
	// +kubebuilder:validation:Enum=Preparing;Planning;Deleting;Starting;Succeeded;Failed
	Phase string `json:"phase,omitempty"`

	// Deadline is when the phase times out.
	Deadline metav1.Time `json:"deadline,omitzero"`

	// Pods lists the pods that remain to be replaced, starting with the one in progress.
	Pods []Pod `json:"pods,omitempty"`

	// Attempts is how many times the first pod has been deleted.
	Attempts int `json:"attempts,omitempty"`

	// Failure explains why the phase is Failed.
	Failure string `json:"failure,omitempty"`
}

// Pod identifies a pod. Its replacement has the same name but a different UID.
type Pod struct {
	// +optional
	Name string `json:"name"`
	// +optional
	UID types.UID `json:"uid"`
}

// Trace asks the agents on all nodes to trace some pods.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
type Trace struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec   TraceSpec   `json:"spec"`
	Status TraceStatus `json:"status,omitzero"`
}

// TraceSpec selects the pods to trace.
type TraceSpec struct {
	// App selects the pods in the same namespace whose "app" label has this value.
	App string `json:"app"`
}

// TraceStatus contains one entry per agent. The markers make the API server merge the list by name,
// so that each agent can apply its own entry.
type TraceStatus struct {
	// +listType=map
	// +listMapKey=name
	Nodes []NodeStatus `json:"nodes,omitempty"`
}

// NodeStatus is what the agent of one node reports.
type NodeStatus struct {
	// Name is the name of the node.
	Name string `json:"name"`

	// ObservedGeneration is the generation of the Trace that this report describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration"`

	// Reason and Message are what keep.Status would set on the Ready condition.
	// +optional
	Reason  string `json:"reason"`
	Message string `json:"message,omitempty"`
}

// Route sends the requests for a host to a Service. An unclaimed host goes to the oldest Route that
// asks for it, and that Route then keeps it.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
type Route struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec RouteSpec `json:"spec"`

	// +kubebuilder:default={observedGeneration:-1}
	Status RouteStatus `json:"status,omitzero"`
}

// RouteSpec specifies which requests go where.
type RouteSpec struct {
	// Host is the DNS name that the Route asks for.
	// +kubebuilder:validation:MinLength=1
	Host string `json:"host"`

	// Service names the Service in the same namespace that receives the requests.
	// +kubebuilder:validation:Pattern=`^[a-z]([-a-z0-9]{0,61}[a-z0-9])?$`
	Service string `json:"service"`

	// Secret names the TLS Secret in the same namespace that holds the host's certificate.
	// +kubebuilder:validation:MinLength=1
	Secret string `json:"secret"`
}

// RouteStatus reports whether the Route holds its host.
type RouteStatus struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`

	// Host is the host that the Route holds. No other Route can take it.
	Host string `json:"host,omitempty"`
}

// Token requests a Secret of the same name, with a random token that is rotated periodically.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
type Token struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec TokenSpec `json:"spec"`

	// +kubebuilder:default={observedGeneration:-1}
	Status TokenStatus `json:"status,omitzero"`
}

// TokenSpec specifies how often the token is rotated, in hours.
type TokenSpec struct {
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=8760
	Hours int `json:"hours"`
}

// TokenStatus reports how old the token is.
type TokenStatus struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`

	// LastRotation is a copy of the time in the Secret's annotation.
	LastRotation metav1.Time `json:"lastRotation,omitzero"`
}

// RemoteApp requests a Deployment with the same namespace and name in another cluster. The name's
// length is limited because it is used as a label value.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:validation:XValidation:rule="self.metadata.name.size() <= 63",message="the name must have at most 63 characters"
// +kubebuilder:printcolumn:name=Ready,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name=Reason,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name=Message,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
type RemoteApp struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec RemoteAppSpec `json:"spec"`

	// +kubebuilder:default={observedGeneration:-1}
	Status RemoteAppStatus `json:"status,omitzero"`
}

// RemoteAppSpec specifies what to run and where.
type RemoteAppSpec struct {
	// KubeconfigSecret names a Secret in the same namespace whose "kubeconfig" key grants access to
	// the other cluster. The field is immutable, because switching clusters would leave the Deployment
	// behind.
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="create a new RemoteApp instead"
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	KubeconfigSecret string `json:"kubeconfigSecret"`

	// Image is the container image that the Deployment runs.
	// +kubebuilder:validation:MinLength=1
	Image string `json:"image"`
}

// RemoteAppStatus reports whether the Deployment is ready.
type RemoteAppStatus struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
}

// Instance runs a server with a volume and a password. Its name is limited, because it is that of a
// Service and part of a label of the StatefulSet's pods.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:validation:XValidation:rule="self.metadata.name.matches('^[a-z][-a-z0-9]{0,51}$')",message="the name must start with a letter, and have no dot and at most 52 characters"
type Instance struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec InstanceSpec `json:"spec"`

	// +kubebuilder:default={observedGeneration:-1}
	Status InstanceStatus `json:"status,omitzero"`
}

// InstanceSpec specifies the server.
type InstanceSpec struct {
	// Image is the server's container image.
	// +kubebuilder:validation:MinLength=1
	Image string `json:"image"`

	// Suspend stops the server, and keeps its data.
	Suspend bool `json:"suspend,omitempty"`
}

// InstanceStatus reports whether the server is ready.
type InstanceStatus struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
}

// Account requests an account of the same name in the server of an Instance.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:validation:XValidation:rule="self.metadata.name.size() <= 63",message="the name must have at most 63 characters"
// +kubebuilder:printcolumn:name=Ready,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name=Status,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
type Account struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec AccountSpec `json:"spec"`

	// +kubebuilder:default={observedGeneration:-1}
	Status AccountStatus `json:"status,omitzero"`
}

// AccountSpec specifies where the account is, and what it may do.
type AccountSpec struct {
	// Instance names an Instance in the same namespace. The field is immutable, because switching
	// would leave the account behind.
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="create a new Account instead"
	// +kubebuilder:validation:Pattern=`^[a-z][-a-z0-9]{0,51}$`
	Instance string `json:"instance"`

	// ReadOnly keeps the account from changing data.
	ReadOnly bool `json:"readOnly,omitempty"`

	// DeletionPolicy says whether deleting the Account drops the account or retains it.
	// +kubebuilder:validation:Enum=Retain;Delete
	// +kubebuilder:default=Retain
	DeletionPolicy string `json:"deletionPolicy,omitempty"`
}

// AccountStatus reports whether the server has the account.
type AccountStatus struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
}

// Broker runs a message broker whose data is spread over several members. Its name is limited,
// because it is that of a Service and part of a label of the StatefulSet's pods.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:validation:XValidation:rule="self.metadata.name.matches('^[a-z][-a-z0-9]{0,51}$')",message="the name must start with a letter, and have no dot and at most 52 characters"
// +kubebuilder:printcolumn:name=Members,type=integer,JSONPath=`.status.members`
// +kubebuilder:printcolumn:name=Ready,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name=Status,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
type Broker struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec BrokerSpec `json:"spec"`

	// +kubebuilder:default={observedGeneration:-1}
	Status BrokerStatus `json:"status,omitzero"`
}

// BrokerSpec specifies the members.
type BrokerSpec struct {
	// Image is the broker's container image.
	// +kubebuilder:validation:MinLength=1
	Image string `json:"image"`

	// Members is the number of pods. If you lower it, the last members hand their data to the others
	// before they stop.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Members int32 `json:"members"`

	// Storage is the size of each member's volume. It can be increased if the storage class allows
	// volume expansion.
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^[1-9][0-9]{0,5}(Mi|Gi|Ti)$`
	Storage resource.Quantity `json:"storage"`

	// StorageClass is the class of the volumes. It defaults to the cluster's default class.
	StorageClass *string `json:"storageClass,omitempty"`

	// Config is the content of broker.conf. Changing it restarts the members one at a time.
	Config string `json:"config,omitempty"`
}

// BrokerStatus reports whether all members are ready.
type BrokerStatus struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`

	// Members is the size of the StatefulSet. It exceeds spec.members while members are drained.
	Members int32 `json:"members,omitempty"`
}
