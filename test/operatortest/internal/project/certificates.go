// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const (
	// CertManagerGroup is the API group of Certificates and Issuers.
	CertManagerGroup = "cert-manager.io"
	// InjectCAFrom is the annotation that names the Certificate whose CA is injected into a webhook.
	InjectCAFrom = CertManagerGroup + "/inject-ca-from"
	// injectCAFromSecret names the Secret of that Certificate instead.
	injectCAFromSecret = InjectCAFrom + "-secret"
)

// FindCertificate returns the Certificate that name identifies as NAMESPACE/NAME, or nil.
func FindCertificate(objects []*unstructured.Unstructured, name string) *unstructured.Unstructured {
	for _, object := range objects {
		if object.GetKind() == "Certificate" && object.GetNamespace()+"/"+object.GetName() == name {
			return object
		}
	}
	return nil
}

// certificateSpec holds the relevant fields of a cert-manager Certificate.
type certificateSpec struct {
	SecretName string   `json:"secretName"`
	DNSNames   []string `json:"dnsNames"`
	IsCA       bool     `json:"isCA"`
}

// specOfCertificate returns the spec of a Certificate, or the zero value for any other object.
func specOfCertificate(object *unstructured.Unstructured) certificateSpec {
	if object.GroupVersionKind().Group != CertManagerGroup || object.GetKind() != "Certificate" {
		return certificateSpec{}
	}

	type certificate struct {
		Spec certificateSpec `json:"spec"`
	}
	return As[certificate](object).Spec
}

// certificateSecrets returns the names of the Secrets that cert-manager would write for objects.
func certificateSecrets(objects []*unstructured.Unstructured) []string {
	var names []string
	for _, object := range objects {
		if name := specOfCertificate(object).SecretName; name != "" {
			names = append(names, name)
		}
	}
	return names
}

// SourceOfCA returns the Certificate from which cert-manager takes the CA for target, as
// NAMESPACE/NAME, or "". The Certificate may be missing from objects.
func SourceOfCA(objects []*unstructured.Unstructured, target *unstructured.Unstructured) string {
	annotations := target.GetAnnotations()
	if name := annotations[InjectCAFrom]; name != "" {
		return name
	}

	for _, object := range objects {
		secret := specOfCertificate(object).SecretName
		if secret != "" && object.GetNamespace()+"/"+secret == annotations[injectCAFromSecret] {
			return object.GetNamespace() + "/" + object.GetName()
		}
	}
	return ""
}

// ServedNames returns the DNS names to put into the operator's serving certificate. source is the
// Certificate from which its webhooks take their CA.
func (p *Project) ServedNames(source *unstructured.Unstructured) []string {
	spec := specOfCertificate(source)
	if spec.IsCA {
		return certifiedNames(p.Objects) // it signs the Certificate that the operator serves
	}
	return spec.DNSNames
}

// certifiedNames returns the DNS names of all Certificates among objects.
func certifiedNames(objects []*unstructured.Unstructured) []string {
	var names []string
	for _, object := range objects {
		names = append(names, specOfCertificate(object).DNSNames...)
	}
	return names
}

// usesCertManager reports whether cert-manager provides the CA or the certificate of any webhook.
func usesCertManager(objects []*unstructured.Unstructured) bool {
	certified := certifiedNames(objects)
	for _, object := range objects {
		for _, hook := range ServiceHooks(object) {
			source := SourceOfCA(objects, object)
			if neverConverts(object) && FindCertificate(objects, source) == nil {
				continue
			}
			if source != "" || slices.Contains(certified, HostOf(hook)) || mountsWebhookCertificate(objects) {
				return true
			}
		}
	}
	return false
}

// mountsWebhookCertificate reports whether a workload mounts the Secret of a Certificate that is
// not for metrics. If the replacements in kubebuilder's kustomization are commented out, the CA
// annotations and DNS names are missing, and that mount is the only sign that the webhooks use
// cert-manager.
func mountsWebhookCertificate(objects []*unstructured.Unstructured) bool {
	isForMetrics := func(name string) bool { return strings.Contains(name, "metrics") }
	secrets := slices.DeleteFunc(certificateSecrets(objects), isForMetrics)

	for _, object := range objects {
		for _, volume := range As[appsv1.Deployment](object).Spec.Template.Spec.Volumes { // a DaemonSet has the same field
			if volume.Secret != nil && slices.Contains(secrets, volume.Secret.SecretName) {
				return true
			}
		}
	}
	return false
}

// checkCertificates returns an error for each webhook configuration or CRD that would be left
// without a CA even though the project relies on cert-manager.
func checkCertificates(objects []*unstructured.Unstructured) []error {
	if !usesCertManager(objects) {
		return nil
	}

	var errs []error
	for _, object := range objects {
		if len(ServiceHooks(object)) == 0 || neverConverts(object) {
			continue
		}

		switch name := SourceOfCA(objects, object); {
		case name == "":
			errs = append(errs, fmt.Errorf("%s has a webhook, but gets no CA from the project's Certificates: add the annotation %s",
				Describe(object), InjectCAFrom))
		case FindCertificate(objects, name) == nil:
			errs = append(errs, fmt.Errorf("%s gets its CA from the Certificate %s, which is not in the manifests: "+
				"add that Certificate, or correct the annotation %s", Describe(object), name, InjectCAFrom))
		}
	}
	return errs
}
