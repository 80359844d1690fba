// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/test/operatortest/internal/spelling"
)

// ServiceHooks returns the clientConfig of each webhook in object that calls a Service rather than
// a URL. It returns nil unless object is a webhook configuration or a CRD.
func ServiceHooks(object *unstructured.Unstructured) (configs []admissionv1.WebhookClientConfig) {
	if object.GetKind() != CRDKind && object.GroupVersionKind().Group != admissionv1.GroupName {
		return nil
	}

	// Validating, mutating and conversion webhooks have the same clientConfig, so one type can
	// decode all three.
	fields := As[struct {
		Webhooks []admissionv1.ValidatingWebhook `json:"webhooks"`
		Spec     struct {
			Conversion struct {
				Webhook admissionv1.ValidatingWebhook `json:"webhook"`
			} `json:"conversion"`
		} `json:"spec"`
	}](object)

	for _, hook := range append(fields.Webhooks, fields.Spec.Conversion.Webhook) {
		if hook.ClientConfig.Service != nil {
			configs = append(configs, hook.ClientConfig)
		}
	}
	return configs
}

func hasServiceHooks(object *unstructured.Unstructured) bool { return len(ServiceHooks(object)) > 0 }

// CalledHooks is like ServiceHooks, but omits the conversion webhook of a single-version CRD. The
// API server never calls that webhook, so it needs no Service or certificate.
func CalledHooks(object *unstructured.Unstructured) []admissionv1.WebhookClientConfig {
	if neverConverts(object) {
		return nil
	}
	return ServiceHooks(object)
}

func neverConverts(object *unstructured.Unstructured) bool {
	field, _, _ := unstructured.NestedFieldNoCopy(object.Object, "spec", "versions")
	versions, _ := field.([]any)
	return object.GetKind() == CRDKind && len(versions) == 1
}

// HostOf returns the host name that the API server expects in the certificate of a ServiceHooks
// entry.
func HostOf(hook admissionv1.WebhookClientConfig) string {
	return hook.Service.Name + "." + hook.Service.Namespace + ".svc"
}

// findServices sets p.Services, and checks that each webhook would reach the operator through one
// of those Services in a real cluster.
func (p *Project) findServices() error {
	for _, object := range p.Objects {
		if object.GetKind() != "Service" || object.GetNamespace() != p.Pod.Namespace {
			continue
		}
		if selector := As[corev1.Service](object).Spec.Selector; len(selector) > 0 && labels.SelectorFromSet(selector).Matches(p.Pod.labels) {
			p.Services = append(p.Services, p.Pod.Namespace+"/"+object.GetName())
		}
	}

	for _, object := range p.Objects {
		for _, hook := range CalledHooks(object) {
			if service := hook.Service.Namespace + "/" + hook.Service.Name; !slices.Contains(p.Services, service) {
				if file := p.PrerequisiteFile(object); file != "" {
					return fmt.Errorf("%s: %s calls the Service %s, which nothing serves in this cluster: remove the webhook from the file",
						file, Describe(object), service)
				}
				return fmt.Errorf("%s calls the Service %s, which is missing or does not select the operator's pods: see config/webhook",
					Describe(object), service)
			}
		}
	}
	return nil
}

// checkDaemonSetFlags returns an error if the operator is a DaemonSet that has webhooks but lacks
// the webhook flags. The scaffolded patches that add the flags target a Deployment, so they may
// have missed it.
func (p *Project) checkDaemonSetFlags() error {
	isDaemonSet := p.Pod.Node != ""
	hasWebhooks := slices.ContainsFunc(p.Objects, hasServiceHooks)
	if isDaemonSet && hasWebhooks && !strings.Contains(strings.Join(p.Pod.Container.Args, " "), "--webhook-cert") {
		return errors.New("the DaemonSet is missing the webhook flags: " +
			"in the patches of config/default and config/cert-manager, change kind: Deployment to kind: DaemonSet")
	}
	return nil
}

// WebhookWarnings returns a line for each of the project's webhooks that is never called because of
// an apparent typo in its rules. served lists the resources from API discovery.
func (p *Project) WebhookWarnings(served []spelling.Resource) string {
	served = slices.Concat(served, p.customResources())

	var lines strings.Builder
	for _, webhook := range p.ownWebhooks() {
		lines.WriteString(spelling.WebhookWarning(webhook.Name, webhook.Rules, served))
	}
	return lines.String()
}

// HasAdmissionWebhooks reports whether the project ships an admission webhook.
func (p *Project) HasAdmissionWebhooks() bool { return len(p.ownWebhooks()) > 0 }

// ownWebhooks returns the admission webhooks that are not prerequisites. Mutating webhooks have all
// the fields of validating ones, so one type serves for both.
func (p *Project) ownWebhooks() (all []admissionv1.ValidatingWebhook) {
	for _, object := range p.Objects {
		if object.GroupVersionKind().Group == admissionv1.GroupName && p.PrerequisiteFile(object) == "" {
			all = append(all, As[admissionv1.ValidatingWebhookConfiguration](object).Webhooks...)
		}
	}
	return all
}

// customResources returns each version of each CRD. Discovery omits a version that is not served,
// but the API server still converts requests to it for a webhook.
func (p *Project) customResources() (all []spelling.Resource) {
	for _, object := range p.Objects {
		if object.GetKind() != CRDKind {
			continue
		}

		spec := As[apiextensionsv1.CustomResourceDefinition](object).Spec
		for _, version := range spec.Versions {
			all = append(all, spelling.Resource{
				Group: spec.Group, Version: version.Name, Plural: spec.Names.Plural, Kind: spec.Names.Kind,
			})
		}
	}
	return all
}

// HasCalledHooks reports whether the API server may call the operator.
func (p *Project) HasCalledHooks() bool {
	return slices.ContainsFunc(p.Objects, func(object *unstructured.Unstructured) bool { return len(CalledHooks(object)) > 0 })
}
