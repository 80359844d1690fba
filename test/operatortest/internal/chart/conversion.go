// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// reserveConversions gives a conversion webhook to each CRD that has one version and gets its CA from cert-manager.
// The API server never calls it.
//
// It is there for a rollback from a later release with two versions. cert-manager then manages the field caBundle, so Helm's
// server-side apply keeps that field, and the API server would refuse a CA without a webhook. Helm would go on to the old operator.
func (in *installer) reserveConversions() error {
	for _, crd := range in.ofKind(crdKind) {
		isPlain := len(find(crd.Object, "spec.versions")) == 1 && find(crd.Object, "spec.conversion") == nil
		service := in.serviceWithTheCAOf(crd)
		if !isPlain || service == nil {
			continue
		}
		service["path"] = "/convert"
		webhook := fields{"conversionReviewVersions": []any{"v1"}, "clientConfig": fields{"service": service}}
		err := unstructured.SetNestedMap(crd.Object, fields{"strategy": "Webhook", "webhook": webhook}, "spec", "conversion")
		if err != nil {
			return err
		}
	}
	return nil
}

// serviceWithTheCAOf returns a copy of the reference to a Service, from a webhook that gets the same CA as the CRD, or nil.
func (in *installer) serviceWithTheCAOf(crd *object) fields {
	for _, o := range in.webhooks() {
		for _, key := range caAnnotations {
			ca := crd.GetAnnotations()[key]
			if ca != "" && ca == o.GetAnnotations()[key] {
				services := append(find(o.Object, admissionService), find(o.Object, conversionService)...)
				return runtime.DeepCopyJSON(services[0])
			}
		}
	}
	return nil
}
