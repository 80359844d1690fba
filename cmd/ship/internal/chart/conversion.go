// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// reserveConversions adds a conversion webhook to each single-version CRD whose CA is injected by
// cert-manager. With only one version, the API server never calls the webhook.
//
// The webhook makes it possible to roll back to this release from a later one whose CRD has two
// versions. By then cert-manager owns the CRD's caBundle field, so Helm's server-side apply leaves
// that field in place. If the rolled-back CRD had a caBundle but no webhook, the API server would
// reject it. Helm would still roll back the operator, leaving the old operator with the new CRD.
func (in *installer) reserveConversions() error {
	for _, crd := range in.ofKind(crdKind) {
		needsNoConversion := len(find(crd.Object, "spec.versions")) == 1 && find(crd.Object, "spec.conversion") == nil
		service := in.serviceWithTheCAOf(crd)
		if !needsNoConversion || service == nil {
			continue
		}

		service["path"] = "/convert"
		webhook := fields{
			"conversionReviewVersions": []any{"v1"},
			"clientConfig":             fields{"service": service},
		}
		err := unstructured.SetNestedMap(crd.Object, fields{"strategy": "Webhook", "webhook": webhook}, "spec", "conversion")
		if err != nil {
			return err
		}
	}
	return nil
}

// serviceWithTheCAOf finds a webhook into which cert-manager injects the same CA as into crd, and
// returns a copy of its clientConfig.service. It returns nil if there is no such webhook.
func (in *installer) serviceWithTheCAOf(crd *object) fields {
	for _, o := range in.webhooks() {
		for _, key := range caAnnotations {
			ca := crd.GetAnnotations()[key]
			if ca != "" && ca == o.GetAnnotations()[key] {
				// in.webhooks returns only objects with at least one Service reference.
				services := append(find(o.Object, admissionService), find(o.Object, conversionService)...)
				return runtime.DeepCopyJSON(services[0])
			}
		}
	}
	return nil
}
