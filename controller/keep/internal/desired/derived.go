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

// This file handles two fields that the server fills in when it creates an object, but does not
// recompute on an update: a NetworkPolicy's policyTypes and a Service's clusterIP.

// policyTypes is the path of a NetworkPolicy's policyTypes field.
var policyTypes = []string{"spec", "policyTypes"}

// addPolicyTypes computes a NetworkPolicy's policyTypes as the server would, unless the operator
// has set the field. If we left it to the server, the value would go stale when egress rules are
// later added or removed.
func (m *Manifest) addPolicyTypes() {
	spec, _ := m.Object["spec"].(jsontree.Object)
	types, isList := spec["policyTypes"].([]any)
	// A malformed value counts as set, and is left for the server to reject.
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

// StaysHeadless reports whether current is a headless Service that the manifest wants to have a
// cluster IP. Callers must detect this themselves, because the server would accept the apply but
// leave the Service headless.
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

	// An Initial rule on spec or spec.clusterIP means that the stored value should be preserved.
	isInitial := slices.ContainsFunc(m.initial, func(path []string) bool { return len(path) == 1 || path[1] == "clusterIP" })
	return clusterIP == corev1.ClusterIPNone && isUnset && needsAddress && !isInitial
}
