// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import "k8s.io/apimachinery/pkg/runtime/schema"

// traits are properties of a built-in kind that its Go type does not contain.
type traits uint8

const (
	// clusterScoped kinds are not namespaced.
	clusterScoped traits = 1 << iota
	// versioned kinds require a resourceVersion for Update.
	versioned
	// upserted kinds are created by Update if the object does not exist.
	upserted
	// hasStatus kinds have a status subresource.
	hasStatus
	// hasGeneration kinds have a metadata.generation.
	hasGeneration
	// graceful kinds have a grace period for deletion.
	graceful
)

// customTraits are the default traits of custom resources.
const customTraits = versioned | hasGeneration

// isBuiltin reports whether the API server itself serves a group. The groups are listed one by one, because
// many custom resources use groups that end in k8s.io.
func isBuiltin(group string) bool {
	_, ok := builtin[group]
	return ok
}

// traitsOf returns the traits of a kind. Built-in kinds without an entry have none.
func traitsOf(gk schema.GroupKind) traits {
	kinds, ok := builtin[gk.Group]
	if !ok {
		return customTraits
	}
	return kinds[gk.Kind]
}

// builtin contains the API groups that the server serves, and the traits of their kinds. Kinds without traits
// need no entry. The conformance suite compares it with a server.
var builtin = map[string]map[string]traits{
	"": {
		"Binding":               versioned,
		"ComponentStatus":       clusterScoped | versioned,
		"Endpoints":             upserted,
		"Event":                 upserted,
		"LimitRange":            upserted,
		"Namespace":             clusterScoped | hasStatus,
		"Node":                  clusterScoped | hasStatus,
		"PersistentVolume":      clusterScoped | hasStatus,
		"PersistentVolumeClaim": hasStatus,
		"Pod":                   hasStatus | hasGeneration | graceful,
		"PodTemplate":           hasGeneration,
		"ReplicationController": hasStatus | hasGeneration,
		"ResourceQuota":         hasStatus,
		"Service":               hasStatus | upserted,
	},
	"admissionregistration.k8s.io": {
		"MutatingAdmissionPolicy":          clusterScoped | versioned | hasGeneration,
		"MutatingAdmissionPolicyBinding":   clusterScoped | versioned | hasGeneration,
		"MutatingWebhookConfiguration":     clusterScoped | versioned | hasGeneration,
		"ValidatingAdmissionPolicy":        clusterScoped | versioned | hasStatus | hasGeneration,
		"ValidatingAdmissionPolicyBinding": clusterScoped | versioned | hasGeneration,
		"ValidatingWebhookConfiguration":   clusterScoped | versioned | hasGeneration,
	},
	"apiextensions.k8s.io": {
		"CustomResourceDefinition": clusterScoped | versioned | hasStatus | hasGeneration,
	},
	"apiregistration.k8s.io": {
		"APIService": clusterScoped | versioned | hasStatus,
	},
	"apps": {
		"DaemonSet":   hasStatus | hasGeneration,
		"Deployment":  hasStatus | hasGeneration,
		"ReplicaSet":  hasStatus | hasGeneration,
		"StatefulSet": hasStatus | hasGeneration,
	},
	"authentication.k8s.io": {
		"SelfSubjectReview": clusterScoped | versioned,
		"TokenReview":       clusterScoped | versioned,
	},
	"authorization.k8s.io": {
		"LocalSubjectAccessReview": versioned,
		"SelfSubjectAccessReview":  clusterScoped | versioned,
		"SelfSubjectRulesReview":   clusterScoped | versioned,
		"SubjectAccessReview":      clusterScoped | versioned,
	},
	"autoscaling": {
		"HorizontalPodAutoscaler": hasStatus | hasGeneration,
	},
	"batch": {
		"CronJob": hasStatus | hasGeneration,
		"Job":     hasStatus | hasGeneration,
	},
	"certificates.k8s.io": {
		"CertificateSigningRequest": clusterScoped | hasStatus,
		"ClusterTrustBundle":        clusterScoped | versioned | hasGeneration,
		"PodCertificateRequest":     versioned | hasStatus | hasGeneration,
	},
	"coordination.k8s.io": {
		"Lease":          versioned | upserted,
		"LeaseCandidate": versioned,
	},
	"discovery.k8s.io": {
		"EndpointSlice": hasGeneration,
	},
	"events.k8s.io": {
		"Event": upserted,
	},
	"extensions": {},
	"flowcontrol.apiserver.k8s.io": {
		"FlowSchema":                 clusterScoped | hasStatus | hasGeneration,
		"PriorityLevelConfiguration": clusterScoped | hasStatus | hasGeneration,
	},
	"internal.apiserver.k8s.io": {
		"StorageVersion": clusterScoped | versioned | hasStatus,
	},
	"networking.k8s.io": {
		"IPAddress":     clusterScoped,
		"Ingress":       hasStatus | hasGeneration,
		"IngressClass":  clusterScoped | hasGeneration,
		"NetworkPolicy": hasGeneration,
		"ServiceCIDR":   clusterScoped | hasStatus,
	},
	"node.k8s.io": {
		"RuntimeClass": clusterScoped | versioned | upserted,
	},
	"policy": {
		"PodDisruptionBudget": versioned | hasStatus | hasGeneration,
	},
	"rbac.authorization.k8s.io": {
		"ClusterRole":        clusterScoped | upserted,
		"ClusterRoleBinding": clusterScoped | upserted,
		"Role":               upserted,
		"RoleBinding":        upserted,
	},
	"resource.k8s.io": {
		"DeviceClass":     clusterScoped | hasGeneration,
		"DeviceTaintRule": clusterScoped,
		"ResourceClaim":   hasStatus,
		"ResourceSlice":   clusterScoped | hasGeneration,
	},
	"scheduling.k8s.io": {
		"PriorityClass": clusterScoped | hasGeneration,
	},
	"storage.k8s.io": {
		"CSIDriver":             clusterScoped | versioned,
		"CSINode":               clusterScoped | versioned,
		"StorageClass":          clusterScoped,
		"VolumeAttachment":      clusterScoped | versioned | hasStatus,
		"VolumeAttributesClass": clusterScoped,
	},
	"storagemigration.k8s.io": {
		"StorageVersionMigration": clusterScoped | versioned | hasStatus,
	},
}
