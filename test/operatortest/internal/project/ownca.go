// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/manifest/rbac"
)

const (
	// openShiftInjectCA is the annotation that asks OpenShift to inject a CA into a webhook.
	openShiftInjectCA = "service.beta.openshift.io/inject-cabundle"
	// allowDirectInjection is the annotation that cert-manager requires to take a CA from a Secret.
	allowDirectInjection = CertManagerGroup + "/allow-direct-injection"
)

// WithoutSourceOfCA returns the kind and name of each webhook configuration and CRD that needs a
// CA, but would not receive one from anything in the manifests: no caBundle, no injection
// annotation, and no Job or other workload that could set it.
//
// The operator itself does not count as a source even if it has the permissions, because a test can
// observe whether it really injects a CA.
func (p *Project) WithoutSourceOfCA() []string {
	if !p.HasOwnCA {
		return nil
	}

	var descriptions []string
	for _, object := range p.Objects {
		if slices.ContainsFunc(CalledHooks(object), lacksCABundle) && !p.asksForCA(object) && !p.hasInjector(object) {
			descriptions = append(descriptions, Describe(object))
		}
	}
	return descriptions
}

func lacksCABundle(hook admissionv1.WebhookClientConfig) bool {
	return !bytes.Contains(hook.CABundle, []byte("BEGIN CERTIFICATE")) // placeholders are common
}

// asksForCA reports whether an annotation of object lets OpenShift or cert-manager inject a CA.
func (p *Project) asksForCA(object *unstructured.Unstructured) bool {
	annotations := object.GetAnnotations()
	if strings.EqualFold(annotations[openShiftInjectCA], "true") {
		return true
	}

	return slices.ContainsFunc(p.Objects, func(secret *unstructured.Unstructured) bool {
		isNamed := p.NamespaceOf(secret)+"/"+secret.GetName() == annotations[injectCAFromSecret]
		return isNamed && secret.GetKind() == "Secret" && secret.GetAnnotations()[allowDirectInjection] == "true"
	})
}

// hasInjector reports whether the project ships a workload, such as a Job, that has permission to
// change target and so may inject its CA.
func (p *Project) hasInjector(target *unstructured.Unstructured) bool {
	group, resource := target.GroupVersionKind().Group, strings.ToLower(target.GetKind())+"s"
	for _, object := range p.Objects {
		pod := podSpecOf(object)
		if len(pod.Containers) == 0 || p.PrerequisiteFile(object) != "" {
			continue
		}

		// Skip the operator's account. Cleanup and upgrade Jobs often share it, so it proves nothing.
		namespace, account := p.NamespaceOf(object), cmp.Or(pod.ServiceAccountName, "default")
		if namespace == p.Pod.Namespace && account == p.Pod.Account {
			continue
		}

		for _, rule := range p.rulesOf(namespace, account)[""] {
			if rbac.Allows(rule, group, resource, "update", "patch") && rbac.AllowsName(rule, target.GetName()) {
				return true
			}
		}
	}
	return false
}

// podSpecOf returns the pod spec of a Job, CronJob or Deployment, and otherwise the zero value.
func podSpecOf(object *unstructured.Unstructured) corev1.PodSpec {
	switch object.GetKind() {
	case "CronJob":
		return As[batchv1.CronJob](object).Spec.JobTemplate.Spec.Template.Spec
	case "Job", "Deployment":
		return As[batchv1.Job](object).Spec.Template.Spec // a Deployment has the same field
	}
	return corev1.PodSpec{}
}
