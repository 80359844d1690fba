// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
)

// The server derives some fields when it creates an object, and then keeps them whatever else changes.

var policyTypes = []string{"spec", "policyTypes"}

// addPolicyTypes gives a NetworkPolicy the server's default, so that it follows the rules.
func (m *Manifest) addPolicyTypes() {
	spec, _ := m.Object["spec"].(jsontree.Object)
	types, isList := spec["policyTypes"].([]any)
	isSet := len(types) > 0 || (spec["policyTypes"] != nil && !isList)
	if spec == nil || isSet {
		return
	}
	egress, _ := spec["egress"].([]any)
	m.onlyIngress = len(egress) == 0
	spec["policyTypes"] = []any{"Ingress", "Egress"}
	if m.onlyIngress {
		spec["policyTypes"] = []any{"Ingress"}
	}
}

// StaysHeadless reports whether a Service is headless although the manifest asks for a cluster IP. The server would accept the apply,
// and keep the Service as it is.
func (m *Manifest) StaysHeadless(current client.Object) bool {
	var clusterIP string
	switch current := current.(type) {
	case *corev1.Service:
		clusterIP = current.Spec.ClusterIP
	case *unstructured.Unstructured:
		clusterIP = jsontree.StringAt(current.Object, "spec", "clusterIP")
	}
	spec := jsontree.At(m.Object, "spec")
	addresses, _ := jsontree.At(spec, "clusterIPs").([]any)
	isUnset := jsontree.StringAt(spec, "clusterIP") == "" && len(addresses) == 0
	needsAddress := jsontree.StringAt(spec, "type") != string(corev1.ServiceTypeExternalName)
	isInitial := slices.ContainsFunc(m.initial, func(path []string) bool { return len(path) == 1 || path[1] == "clusterIP" })
	return clusterIP == corev1.ClusterIPNone && isUnset && needsAddress && !isInitial
}
