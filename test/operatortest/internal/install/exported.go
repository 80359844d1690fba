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
	kept := slices.DeleteFunc(slices.Clone(owners), func(owner metav1.OwnerReference) bool {
		kind := schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind)
		_, err := i.options.Client.RESTMapper().RESTMapping(kind.GroupKind(), kind.Version)
		// A kind is not unknown if its CRD is in the manifests and merely has yet to be applied.
		if meta.IsNoMatchError(err) && i.project.CRDSpec(kind.GroupKind()).Group == "" {
			return false
		}

		i.warn(object, fmt.Sprintf("is installed without its reference to the owner %s %s, so that it is not garbage collected",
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
func (i *Installer) releaseAddresses(object *unstructured.Unstructured, err error) bool {
	if err == nil || i.project.PrerequisiteFile(object) == "" || object.GetAPIVersion() != "v1" || object.GetKind() != "Service" {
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
		typedSpec := project.As[corev1.Service](object).Spec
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
		for index, port := range ports {
			if fields, _ := port.(map[string]any); strings.Contains(message, fmt.Sprintf("spec.ports[%d].nodeport", index)) {
				remove(fields, "nodePort")
			}
		}
	}

	if len(removed) > 0 {
		i.warn(object, fmt.Sprintf("is installed without its %s, because of this error: %v", strings.Join(removed, ", "), err))
	}
	return len(removed) > 0
}

// warn logs a warning about a prerequisite. text continues a sentence whose subject is the object.
func (i *Installer) warn(object *unstructured.Unstructured, text string) {
	_, _ = fmt.Fprintf(i.options.Log, "Warning: %s: %s %s\n", i.project.PrerequisiteFile(object), project.Describe(object), text)
}
