// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const (
	// CertManagerGroup is the API group of Certificates and Issuers.
	CertManagerGroup = "cert-manager.io"
	// InjectCAFrom is the annotation that names the Certificate whose CA a webhook gets.
	InjectCAFrom = CertManagerGroup + "/inject-ca-from"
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

// CertificateMounts returns the directories in which the operator's container mounts a Secret that
// cert-manager writes.
func (p *Project) CertificateMounts() []string {
	var dirs []string
	for _, mount := range p.Pod.Container.VolumeMounts {
		isMounted := func(v corev1.Volume) bool {
			return v.Name == mount.Name && v.Secret != nil && slices.Contains(p.certificateSecrets, v.Secret.SecretName)
		}
		if mount.SubPath == "" && slices.ContainsFunc(p.Pod.volumes, isMounted) {
			dirs = append(dirs, mount.MountPath)
		}
	}
	return dirs
}

// certificateSecrets returns the names of the Secrets that cert-manager would write for objects.
func certificateSecrets(objects []*unstructured.Unstructured) []string {
	var names []string
	for _, object := range objects {
		if object.GroupVersionKind().Group == CertManagerGroup && object.GetKind() == "Certificate" {
			name, _, _ := unstructured.NestedString(object.Object, "spec", "secretName")
			names = append(names, name)
		}
	}
	return names
}

// checkCertificates returns an error for each webhook configuration or CRD that does not get its CA
// from cert-manager. The API server would not trust the certificate that the rehearsal issues.
func checkCertificates(objects []*unstructured.Unstructured) []error {
	var errs []error
	for _, object := range objects {
		if len(ServiceHooks(object)) == 0 {
			continue
		}

		switch name := object.GetAnnotations()[InjectCAFrom]; {
		case name == "":
			errs = append(errs, fmt.Errorf("%s has a webhook, but no annotation %s: %s manifests with cert-manager, or without webhooks",
				Describe(object), InjectCAFrom, renderAdvice))
		case FindCertificate(objects, name) == nil:
			errs = append(errs, fmt.Errorf("%s gets its CA from the Certificate %s, which is not in the manifests: "+
				"add that Certificate, or correct the annotation %s", Describe(object), name, InjectCAFrom))
		}
	}
	return errs
}
