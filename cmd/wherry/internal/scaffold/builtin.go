// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
)

// builtinGroups lists the stable built-in kinds of Kubernetes that can be watched. Each group has
// two space-separated lists: its namespaced kinds, and its cluster-scoped ones. Event is listed
// only for the core group, not for events.k8s.io.
var builtinGroups = []struct{ group, version, namespaced, clusterScoped string }{
	{"", "v1", "ConfigMap Endpoints Event LimitRange PersistentVolumeClaim Pod PodTemplate ReplicationController ResourceQuota Secret Service ServiceAccount",
		"Namespace Node PersistentVolume"},
	{"admissionregistration.k8s.io", "v1", "", "MutatingAdmissionPolicy MutatingAdmissionPolicyBinding MutatingWebhookConfiguration " +
		"ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding ValidatingWebhookConfiguration"},
	{"apiextensions.k8s.io", "v1", "", "CustomResourceDefinition"},
	{"apps", "v1", "ControllerRevision DaemonSet Deployment ReplicaSet StatefulSet", ""},
	{"autoscaling", "v2", "HorizontalPodAutoscaler", ""},
	{"batch", "v1", "CronJob Job", ""},
	{"certificates.k8s.io", "v1", "PodCertificateRequest", "CertificateSigningRequest ClusterTrustBundle"},
	{"coordination.k8s.io", "v1", "Lease", ""},
	{"discovery.k8s.io", "v1", "EndpointSlice", ""},
	{"flowcontrol.apiserver.k8s.io", "v1", "", "FlowSchema PriorityLevelConfiguration"},
	{"networking.k8s.io", "v1", "Ingress NetworkPolicy", "IPAddress IngressClass ServiceCIDR"},
	{"node.k8s.io", "v1", "", "RuntimeClass"},
	{"policy", "v1", "PodDisruptionBudget", ""},
	{"rbac.authorization.k8s.io", "v1", "Role RoleBinding", "ClusterRole ClusterRoleBinding"},
	{"resource.k8s.io", "v1", "ResourceClaim ResourceClaimTemplate", "DeviceClass DeviceTaintRule ResourceSlice"},
	{"scheduling.k8s.io", "v1", "", "PriorityClass"},
	{"storage.k8s.io", "v1", "CSIStorageCapacity", "CSIDriver CSINode StorageClass VolumeAttachment VolumeAttributesClass"},
	{"storagemigration.k8s.io", "v1", "", "StorageVersionMigration"},
}

// builtins returns the kinds of builtinGroups.
func builtins() (all []foreignKind) {
	for _, g := range builtinGroups {
		namespaced := strings.Fields(g.namespaced)
		for _, kind := range slices.Concat(namespaced, strings.Fields(g.clusterScoped)) {
			gvk := foreignGVK(g.group, g.version, kind)
			pkg := path.Join("k8s.io/api", gvk.Group, g.version)
			if gvk.Group == "apiextensions" {
				pkg = "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/" + g.version
			}

			all = append(all, foreignKind{
				Resource:   resource.Resource{GVK: gvk, Plural: resource.RegularPlural(kind), Path: pkg, Core: true},
				group:      g.group,
				namespaced: slices.Contains(namespaced, kind),
			})
		}
	}
	return all
}

// builtin looks up a built-in kind by its exact name.
func builtin(kind string) (foreignKind, bool) {
	all := builtins()
	if i := slices.IndexFunc(all, func(k foreignKind) bool { return k.Kind == kind }); i >= 0 {
		return all[i], true
	}
	return foreignKind{}, false
}

// builtinLike returns the built-in kind that a name such as "pod" or "pods" stands for, or "".
func builtinLike(name string) string {
	for _, k := range builtins() {
		if strings.EqualFold(name, k.Kind) || strings.EqualFold(name, k.Plural) {
			return k.Kind
		}
	}
	return ""
}

// BuiltinKinds returns the kinds that AddController accepts without a Package.
func BuiltinKinds() (kinds []string) {
	for _, k := range builtins() {
		kinds = append(kinds, k.Kind)
	}
	return kinds
}

// foreignGVK returns a GVK as the PROJECT file represents it, with the API group split at its first
// dot and the empty group named "core".
func foreignGVK(group, version, kind string) resource.GVK {
	first, domain, _ := strings.Cut(group, ".")
	return resource.GVK{Group: cmp.Or(first, "core"), Domain: domain, Version: version, Kind: kind}
}
