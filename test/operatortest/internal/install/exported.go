// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package install

import (
	"fmt"
	"net"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// A prerequisite (an object in test/prerequisites) may have been exported from another cluster with
// kubectl get. This file removes the fields that tie it to that cluster. A value that can work here
// is kept, because the user may have written it on purpose.

// adaptPrerequisite adapts a prerequisite to this cluster, so that no controller deletes it for
// referring to something that does not exist here. Where it cannot, it logs a warning. Objects that
// the project ships are left alone.
func (i *Installer) adaptPrerequisite(object *unstructured.Unstructured) {
	if i.project.PrerequisiteFile(object) == "" {
		return
	}
	i.removeOwners(object)

	switch object.GroupVersionKind().GroupKind().String() {
	case "Pod":
		if node := project.As[corev1.Pod](object).Spec.NodeName; node != "" && node != project.SimulatedNode && !i.project.Has("Node", "", node) {
			unstructured.RemoveNestedField(object.Object, "spec", "nodeName")
			i.warn(object, "is installed without its nodeName, because this cluster has no node "+node)
		}
	case "PersistentVolumeClaim":
		i.adaptPVC(object)
	case "Secret":
		account := object.GetAnnotations()[corev1.ServiceAccountNameKey]
		if project.As[corev1.Secret](object).Type == corev1.SecretTypeServiceAccountToken && account != "default" &&
			!i.project.Has("ServiceAccount", object.GetNamespace(), account) {
			i.warn(object, "will be deleted unless its ServiceAccount "+account+" exists: add it to test/prerequisites")
		}
	}
}

// removeOwners removes the owner references that would make the garbage collector delete object,
// since no owner in this cluster can have the UID that the file gives. References to unknown kinds
// are kept, because the garbage collector leaves those alone.
func (i *Installer) removeOwners(object *unstructured.Unstructured) {
	owners := object.GetOwnerReferences()
	kept := []metav1.OwnerReference{}
	for _, owner := range owners {
		if !i.isKnownKind(schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind)) {
			kept = append(kept, owner)
			continue
		}
		i.warn(object, fmt.Sprintf("is installed without its reference to the owner %s %s, so that it is not garbage collected",
			owner.Kind, owner.Name))
	}

	if len(kept) < len(owners) {
		object.SetOwnerReferences(kept)
	}
}

// isKnownKind asks the cluster whether it serves kind, and assumes so if discovery fails. A kind
// also counts as known if its CRD is in the manifests and merely has yet to be applied.
func (i *Installer) isKnownKind(kind schema.GroupVersionKind) bool {
	_, err := i.options.Client.RESTMapper().RESTMapping(kind.GroupKind(), kind.Version)
	if !meta.IsNoMatchError(err) {
		return true
	}
	return i.project.CRDSpec(kind.GroupKind()).Group != ""
}

// releaseAddresses handles err, the result of applying object. If object is a prerequisite Service
// and the server has rejected its IP addresses or node ports, releaseAddresses removes them, so
// that the server allocates new ones. It reports whether it removed anything.
func (i *Installer) releaseAddresses(object *unstructured.Unstructured, err error) bool {
	isService := object.GetAPIVersion() == "v1" && object.GetKind() == "Service"
	if err == nil || !isService || i.project.PrerequisiteFile(object) == "" {
		return false
	}

	message := strings.ToLower(err.Error())
	removed := removeRejectedIPs(object, message)
	removed = append(removed, removeRejectedNodePorts(object, message)...)
	if len(removed) == 0 {
		return false
	}

	i.warn(object, fmt.Sprintf("is installed without its %s, because of this error: %v", strings.Join(removed, ", "), err))
	return true
}

// removeRejectedIPs removes a Service's IP addresses and families if message, the server's error in
// lower case, mentions either. It returns the names of the removed fields.
func removeRejectedIPs(service *unstructured.Unstructured, message string) []string {
	if !strings.Contains(message, "spec.clusterip") && !strings.Contains(message, "spec.ipfamil") {
		return nil
	}

	spec, _ := service.Object["spec"].(map[string]any)
	removed := removeFields(spec, "ipFamilies", "ipFamilyPolicy")

	// Remove only real addresses. The value None, which makes a Service headless, must stay.
	typedSpec := project.As[corev1.Service](service).Spec
	isAddress := func(ip string) bool { return net.ParseIP(ip) != nil }
	if isAddress(typedSpec.ClusterIP) || slices.ContainsFunc(typedSpec.ClusterIPs, isAddress) {
		removed = append(removed, removeFields(spec, "clusterIP", "clusterIPs")...)
	}
	return removed
}

// removeRejectedNodePorts removes a Service's node ports that are mentioned in message, the
// server's error in lower case. It returns the names of the removed fields.
func removeRejectedNodePorts(service *unstructured.Unstructured, message string) []string {
	// "may not be used when" means that the Service's type allows no node port. That is a mistake
	// in the file, which any cluster would reject.
	if !strings.Contains(message, "nodeport") || strings.Contains(message, "may not be used when") {
		return nil
	}

	var removed []string
	spec, _ := service.Object["spec"].(map[string]any)
	if strings.Contains(message, "healthcheck") {
		removed = removeFields(spec, "healthCheckNodePort")
	}

	ports, _ := spec["ports"].([]any)
	for index, port := range ports {
		if strings.Contains(message, fmt.Sprintf("spec.ports[%d].nodeport", index)) {
			fields, _ := port.(map[string]any)
			removed = append(removed, removeFields(fields, "nodePort")...)
		}
	}
	return removed
}

// removeFields deletes the named fields of a JSON object, and returns the names of those that were
// set.
func removeFields(fields map[string]any, names ...string) (removed []string) {
	for _, name := range names {
		if fields[name] != nil {
			delete(fields, name)
			removed = append(removed, name)
		}
	}
	return removed
}

// warn logs a warning about a prerequisite. text continues a sentence whose subject is the object.
func (i *Installer) warn(object *unstructured.Unstructured, text string) {
	_, _ = fmt.Fprintf(i.options.Log, "Warning: %s: %s %s\n", i.project.PrerequisiteFile(object), project.Describe(object), text)
}
