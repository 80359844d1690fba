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

// A prerequisite may be the output of kubectl get. This file removes what ties it to that other
// cluster. A value that can work here stays, because the user may have written it on purpose.

// removeIdentity removes what only a server sets, and the UIDs of other objects. None of them can
// be right in a new cluster.
func removeIdentity(object *unstructured.Unstructured) {
	remove := func(path ...string) { unstructured.RemoveNestedField(object.Object, path...) }
	for _, field := range []string{
		"uid", "resourceVersion", "generation", "creationTimestamp", "managedFields", "deletionTimestamp", "deletionGracePeriodSeconds",
	} {
		remove("metadata", field)
	}

	switch object.GroupVersionKind().GroupKind().String() {
	case "Secret": // the token of an account with another UID would be deleted
		remove("metadata", "annotations", corev1.ServiceAccountUIDKey)
	case "PersistentVolume": // the volume of a claim with another UID would be released
		if as[corev1.PersistentVolume](object).Status.Phase == corev1.VolumeBound {
			remove("spec", "claimRef", "uid")
			remove("spec", "claimRef", "resourceVersion")
		}
	case "Job.batch": // the server rejects the selector that it has made for another UID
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

// settle adapts a prerequisite to this cluster, so that no controller deletes it.
func (r *Rehearsal) settle(object *unstructured.Unstructured) {
	if r.manifests.files[object] == "" {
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
			r.warn(object, "will be deleted unless its ServiceAccount "+account+" exists: add that to test/prerequisites")
		}
	}
}

// removeOwners removes the references for which the garbage collector would delete an object: no
// owner here has the UID in a file. The collector leaves references to unknown kinds alone.
func (r *Rehearsal) removeOwners(object *unstructured.Unstructured) {
	owners := object.GetOwnerReferences()
	kept := slices.DeleteFunc(slices.Clone(owners), func(owner metav1.OwnerReference) bool {
		kind := schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind)
		_, err := r.admin.RESTMapper().RESTMapping(kind.GroupKind(), kind.Version)
		if meta.IsNoMatchError(err) && r.definition(kind.GroupKind()).Group == "" { // a CRD may be applied later
			return false
		}
		r.warn(object, fmt.Sprintf("is installed without its reference to the owner %s %s, or the garbage collector would delete it",
			owner.Kind, owner.Name))
		return true
	})
	if len(kept) < len(owners) {
		object.SetOwnerReferences(kept)
	}
}

// releaseAddresses removes the addresses or the node ports of a prerequisite's Service, if err
// rejects those. The server then chooses others. It reports whether it has removed any.
func (r *Rehearsal) releaseAddresses(object *unstructured.Unstructured, err error) bool {
	if err == nil || r.manifests.files[object] == "" || object.GetAPIVersion() != "v1" || object.GetKind() != "Service" {
		return false
	}

	spec, _ := object.Object["spec"].(map[string]any)
	var removed []string
	remove := func(from map[string]any, keys ...string) {
		for _, key := range keys {
			if from[key] != nil {
				delete(from, key)
				removed = append(removed, key)
			}
		}
	}

	text := strings.ToLower(err.Error())
	if strings.Contains(text, "spec.clusterip") || strings.Contains(text, "spec.ipfamil") {
		remove(spec, "ipFamilies", "ipFamilyPolicy")
		given := as[corev1.Service](object).Spec
		// None, which makes a Service headless, is no address.
		if slices.ContainsFunc(append(given.ClusterIPs, given.ClusterIP), func(ip string) bool { return net.ParseIP(ip) != nil }) {
			remove(spec, "clusterIP", "clusterIPs")
		}
	}
	if strings.Contains(text, "nodeport") && !strings.Contains(text, "may not be used when") {
		if strings.Contains(text, "healthcheck") {
			remove(spec, "healthCheckNodePort")
		}
		ports, _ := spec["ports"].([]any)
		for i, port := range ports {
			if fields, _ := port.(map[string]any); strings.Contains(text, fmt.Sprintf("spec.ports[%d].nodeport", i)) {
				remove(fields, "nodePort")
			}
		}
	}

	if len(removed) > 0 {
		r.warn(object, fmt.Sprintf("is installed without its %s, because of this error: %v", strings.Join(removed, ", "), err))
	}
	return len(removed) > 0
}

// warn says how a prerequisite differs from its file.
func (r *Rehearsal) warn(object *unstructured.Unstructured, text string) {
	_, _ = fmt.Fprintf(r.options.Log, "Warning: %s: %s %s\n", r.manifests.files[object], describe(object), text)
}

// has reports whether the manifests have an object. A prerequisite may lack its namespace yet.
func (m *manifests) has(kind, namespace, name string) bool {
	return slices.ContainsFunc(m.objects, func(o *unstructured.Unstructured) bool {
		return o.GetKind() == kind && o.GetName() == name &&
			(o.GetNamespace() == namespace || o.GetNamespace() == "" && namespace == metav1.NamespaceDefault)
	})
}
