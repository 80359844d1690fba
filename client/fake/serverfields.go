// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"slices"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
)

// checkServerFields returns an error if o selects a built-in kind by a field that the API server
// does not support. It is for calls that no cache serves, which therefore cannot use an index. A
// custom kind passes, because its CRD may declare any field as selectable.
func checkServerFields(k *kind, o *client.ListOptions) error {
	if !isBuiltin(k.gvk.Group) {
		return nil
	}
	selector, err := fields.ParseSelector(o.AsListOptions().FieldSelector)
	if err != nil {
		return badRequestf("%v", err)
	}

	for _, r := range selector.Requirements() {
		if builtinField(k, r.Field) == nil && !slices.Contains(otherServerFields[k.gvk.GroupKind()], r.Field) {
			return badRequestf("field label not supported: %s: the API server cannot use an index, "+
				"so list the objects by this field and delete each one", r.Field)
		}
	}
	return nil
}

// otherServerFields contains the fields that the server supports, but that a test has to provide
// with an index because builtinFields lacks them.
var otherServerFields = map[schema.GroupKind][]string{
	{Kind: "Event"}: {
		"involvedObject.apiVersion", "involvedObject.fieldPath", "involvedObject.kind", "involvedObject.name",
		"involvedObject.namespace", "involvedObject.resourceVersion", "involvedObject.uid",
		"reason", "reportingComponent", "source", "type",
	},
	{Kind: "Node"}:                  {"spec.unschedulable"},
	{Kind: "Pod"}:                   {"spec.host", "spec.hostNetwork", "status.nominatedNodeName", "status.podIPs"},
	{Kind: "ReplicationController"}: {"status.replicas"},
	{Kind: "Service"}:               {"spec.clusterIP", "spec.type"},

	{Group: "batch", Kind: "Job"}: {"status.successful"},

	{Group: "certificates.k8s.io", Kind: "CertificateSigningRequest"}: {"spec.signerName"},
	{Group: "certificates.k8s.io", Kind: "ClusterTrustBundle"}:        {"spec.signerName"},
	{Group: "certificates.k8s.io", Kind: "PodCertificateRequest"}:     {"spec.nodeName", "spec.podName", "spec.signerName"},

	{Group: "events.k8s.io", Kind: "Event"}: {
		"regarding.apiVersion", "regarding.fieldPath", "regarding.kind", "regarding.name",
		"regarding.namespace", "regarding.resourceVersion", "regarding.uid",
		"reason", "reportingController", "type",
	},
	{Group: "resource.k8s.io", Kind: "ResourceSlice"}: {"spec.driver", "spec.nodeName", "spec.pool.name"},
}
