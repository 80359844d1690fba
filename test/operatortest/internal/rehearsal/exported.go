// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"fmt"
	"net"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// A prerequisite (an object in test/prerequisites) may have been exported from another cluster with
// kubectl get. This file removes the fields that tie it to that cluster. A value that can work here
// is kept, because the user may have written it on purpose.

// removeIdentity removes the metadata that only an API server sets, and fields that hold UIDs. None
// of those values can be right in a new cluster.
func removeIdentity(object *unstructured.Unstructured) {
	remove := func(path ...string) { unstructured.RemoveNestedField(object.Object, path...) }
	for _, field := range []string{
		"uid", "resourceVersion", "generation", "creationTimestamp", "managedFields",
		"deletionTimestamp", "deletionGracePeriodSeconds",
	} {
		remove("metadata", field)
	}

	switch object.GroupVersionKind().GroupKind().String() {
	case "Secret":
		// A token Secret is deleted if this UID is not that of its ServiceAccount.
		remove("metadata", "annotations", corev1.ServiceAccountUIDKey)
	case "PersistentVolume":
		// A bound volume is released if this UID is not that of its claim.
		if as[corev1.PersistentVolume](object).Status.Phase == corev1.VolumeBound {
			remove("spec", "claimRef", "uid")
			remove("spec", "claimRef", "resourceVersion")
		}
	case "Job.batch":
		// A generated selector and its labels contain the Job's old UID, so the server would reject
		// them.
		if manual, _, _ := unstructured.NestedBool(object.Object, "spec", "manualSelector"); manual {
			return
		}
		selector, _, _ := unstructured.NestedStringMap(object.Object, "spec", "selector", "matchLabels")
		for _, label := range []string{batchv1.ControllerUidLabel, "controller-uid"} {
			if selector[label] != "" {
				remove("spec", "selector")
			}
			remove("metadata", "labels", label)
			remove("spec", "template", "metadata", "labels", label)
		}
	}
}

// adaptPrerequisite adapts a prerequisite to this cluster, so that no controller deletes it for
// referring to something that does not exist here. Where it cannot, it logs a warning. Objects that
// the project ships are left alone.
func (r *Rehearsal) adaptPrerequisite(object *unstructured.Unstructured) {
	if r.manifests.prerequisiteFiles[object] == "" {
		return
	}
	r.removeOwners(object)

	switch object.GroupVersionKind().GroupKind().String() {
	case "Pod":
		if node := as[corev1.Pod](object).Spec.NodeName; node != "" && node != simulatedNode && !r.manifests.has("Node", "", node) {
			unstructured.RemoveNestedField(object.Object, "spec", "nodeName")
			r.warn(object, "is installed without its nodeName, because this cluster has no node "+node)
		}
	case "PersistentVolumeClaim":
		r.adaptPVC(object)
	case "Secret":
		account := object.GetAnnotations()[corev1.ServiceAccountNameKey]
		if as[corev1.Secret](object).Type == corev1.SecretTypeServiceAccountToken && account != "default" &&
			!r.manifests.has("ServiceAccount", object.GetNamespace(), account) {
			r.warn(object, "will be deleted unless its ServiceAccount "+account+" exists: add it to test/prerequisites")
		}
	}
}

// removeOwners removes the owner references that would make the garbage collector delete object,
// since no owner in this cluster can have the UID that the file gives. References to unknown kinds
// are kept, because the garbage collector leaves those alone.
func (r *Rehearsal) removeOwners(object *unstructured.Unstructured) {
	owners := object.GetOwnerReferences()
	kept := slices.DeleteFunc(slices.Clone(owners), func(owner metav1.OwnerReference) bool {
		kind := schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind)
		_, err := r.admin.RESTMapper().RESTMapping(kind.GroupKind(), kind.Version)
		// A kind is not unknown if its CRD is in the manifests and merely has yet to be applied.
		if meta.IsNoMatchError(err) && r.crdSpec(kind.GroupKind()).Group == "" {
			return false
		}

		r.warn(object, fmt.Sprintf("is installed without its reference to the owner %s %s, so that it is not garbage collected",
			owner.Kind, owner.Name))
		return true
	})

	if len(kept) < len(owners) {
		object.SetOwnerReferences(kept)
	}
}

// releaseAddresses handles err, the result of applying object. If object is a prerequisite Service
// and the server has rejected its IP addresses or node ports, releaseAddresses removes them, so
// that the server allocates new ones. It reports whether it removed anything.
func (r *Rehearsal) releaseAddresses(object *unstructured.Unstructured, err error) bool {
	if err == nil || r.manifests.prerequisiteFiles[object] == "" || object.GetAPIVersion() != "v1" || object.GetKind() != "Service" {
		return false
	}

	spec, _ := object.Object["spec"].(map[string]any)
	var removed []string
	remove := func(fields map[string]any, keys ...string) {
		for _, key := range keys {
			if fields[key] != nil {
				delete(fields, key)
				removed = append(removed, key)
			}
		}
	}

	message := strings.ToLower(err.Error())
	if strings.Contains(message, "spec.clusterip") || strings.Contains(message, "spec.ipfamil") {
		remove(spec, "ipFamilies", "ipFamilyPolicy")
		typedSpec := as[corev1.Service](object).Spec
		// Remove only real addresses. The value None, which makes a Service headless, must stay.
		if slices.ContainsFunc(append(typedSpec.ClusterIPs, typedSpec.ClusterIP), func(ip string) bool {
			return net.ParseIP(ip) != nil
		}) {
			remove(spec, "clusterIP", "clusterIPs")
		}
	}

	// "may not be used when" means that the Service's type allows no node port. That is a mistake
	// in the file, which any cluster would reject.
	if strings.Contains(message, "nodeport") && !strings.Contains(message, "may not be used when") {
		if strings.Contains(message, "healthcheck") {
			remove(spec, "healthCheckNodePort")
		}
		ports, _ := spec["ports"].([]any)
		for i, port := range ports {
			if fields, _ := port.(map[string]any); strings.Contains(message, fmt.Sprintf("spec.ports[%d].nodeport", i)) {
				remove(fields, "nodePort")
			}
		}
	}

	if len(removed) > 0 {
		r.warn(object, fmt.Sprintf("is installed without its %s, because of this error: %v", strings.Join(removed, ", "), err))
	}
	return len(removed) > 0
}

// warn logs a warning about a prerequisite. text continues a sentence whose subject is the object.
func (r *Rehearsal) warn(object *unstructured.Unstructured, text string) {
	_, _ = fmt.Fprintf(r.options.Log, "Warning: %s: %s %s\n", r.manifests.prerequisiteFiles[object], describe(object), text)
}

// has reports whether the manifests contain the given object. An object without a namespace also
// matches "default", because defaultNamespace may not have been called for it yet.
func (m *manifests) has(kind, namespace, name string) bool {
	return slices.ContainsFunc(m.objects, func(o *unstructured.Unstructured) bool {
		return o.GetKind() == kind && o.GetName() == name &&
			(o.GetNamespace() == namespace || o.GetNamespace() == "" && namespace == metav1.NamespaceDefault)
	})
}
