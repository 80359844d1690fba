// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package install

// This file stands in for cert-manager, which does not run in the test's cluster.
//
// In a real cluster, cert-manager does two things for an operator's webhooks. For a Certificate
// object, it writes a key pair to a Secret, which the operator's pod mounts. And it injects the CA
// of that Certificate into each webhook configuration or CRD that asks for it with an annotation,
// so that the API server trusts the operator.
//
// The Installer does both before it applies the manifests. It writes a self-signed certificate to
// Options.CertDir, which takes the place of the mounted Secret, and injects the CA into its own
// copy of the manifests. It then drops the objects that only cert-manager would have read.

import (
	"encoding/base64"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// simulateCertManager prepares the manifests and CertDir for a cluster without cert-manager.
func (i *Installer) simulateCertManager() error {
	for _, object := range i.project.Objects {
		if err := i.injectRequestedCA(object); err != nil {
			return fmt.Errorf("%s: %w", project.Describe(object), err)
		}
	}
	if err := i.ensureMountedCertificate(); err != nil {
		return err
	}

	i.dropCertManagerObjects()
	return nil
}

// injectRequestedCA injects the CA that object's annotation requests into its webhooks. It does
// nothing if object has no such annotation, or no webhook that is reached through a Service.
func (i *Installer) injectRequestedCA(object *unstructured.Unstructured) error {
	if len(project.ServiceHooks(object)) == 0 {
		return nil
	}
	certificateName := project.SourceOfCA(i.project.Objects, object)
	if certificateName == "" {
		return nil
	}

	certificate := project.FindCertificate(i.project.Objects, certificateName)
	if certificate == nil {
		// A leftover annotation does no harm if the API server never calls these webhooks.
		if len(project.CalledHooks(object)) == 0 {
			return nil
		}
		return fmt.Errorf("its annotation %s refers to the Certificate %s, which is not in the manifests: see config/cert-manager",
			project.InjectCAFrom, certificateName)
	}

	chain, err := i.ensureWebhookCertificate(certificate)
	if err != nil {
		return err
	}
	injectCA(object.Object, base64.StdEncoding.EncodeToString(chain))
	return nil
}

// ensureWebhookCertificate returns the PEM chain that the operator will serve, first issuing it for
// the given Certificate object if necessary. All webhooks share the first chain, because the
// operator has only one webhook server.
func (i *Installer) ensureWebhookCertificate(certificate *unstructured.Unstructured) ([]byte, error) {
	if i.writtenChain != nil {
		return i.writtenChain, nil
	}

	hosts := i.project.ServedNames(certificate)
	if len(hosts) == 0 {
		return nil, fmt.Errorf("the Certificate %s/%s has no dnsNames: add the DNS name of the webhook Service",
			certificate.GetNamespace(), certificate.GetName())
	}

	i.hasIssuedForWebhooks = true
	return i.writeCertificate(hosts)
}

// HasIssuedCertificate reports whether Install has issued the webhooks' certificate in place of
// cert-manager. If so, the operator must serve the files in CertDir.
func (i *Installer) HasIssuedCertificate() bool {
	return i.hasIssuedForWebhooks
}

// ensureMountedCertificate writes a certificate if the operator's pod mounts one that no webhook
// has requested. The operator may need the files for another server, such as its metrics server.
func (i *Installer) ensureMountedCertificate() error {
	if i.writtenChain != nil || len(i.project.CertificateMounts()) == 0 {
		return nil
	}

	_, err := i.writeCertificate([]string{"localhost"})
	return err
}

// dropCertManagerObjects removes the cert-manager objects that must not be installed.
func (i *Installer) dropCertManagerObjects() {
	var kept []*unstructured.Unstructured
	for _, object := range i.project.Objects {
		switch i.treatmentOf(object) {
		case keepObject:
			kept = append(kept, object)
		case dropWithWarning:
			i.warn(object, "is not installed: put its CRD into test/prerequisites")
		case dropSilently:
		}
	}
	i.project.Objects = kept
}

// A treatment says what happens to an object in a cluster without cert-manager.
type treatment int

const (
	keepObject      treatment = iota // It is installed like any other object.
	dropSilently                     // Only cert-manager would have read it.
	dropWithWarning                  // The test wants it, but the cluster will not know its kind.
)

// treatmentOf decides whether to install object, based on who is meant to read it. Objects that the
// project ships are meant for cert-manager, whereas those in test/prerequisites are meant for the
// operator.
func (i *Installer) treatmentOf(object *unstructured.Unstructured) treatment {
	kind := object.GroupVersionKind().GroupKind()
	isShipped := i.project.PrerequisiteFile(object) == ""

	switch {
	case isCertificateOrIssuer(kind):
		if isShipped {
			return dropSilently
		}
		if !i.hasCRD(kind) {
			return dropWithWarning
		}
	case isClusterIssuer(kind), belongsToAddOn(kind):
		// The Installer does not stand in for these, so it keeps them if the cluster can store them.
		if isShipped && !i.hasCRD(kind) {
			return dropSilently
		}
	}
	return keepObject
}

// hasCRD reports whether the manifests or the prerequisites define kind.
func (i *Installer) hasCRD(kind schema.GroupKind) bool {
	return i.project.CRDSpec(kind).Group != ""
}

func isCertificateOrIssuer(kind schema.GroupKind) bool {
	if kind.Group != project.CertManagerGroup {
		return false
	}
	return kind.Kind == "Certificate" || kind.Kind == "Issuer"
}

func isClusterIssuer(kind schema.GroupKind) bool {
	return kind.Group == project.CertManagerGroup && kind.Kind == "ClusterIssuer"
}

// belongsToAddOn reports whether kind is in a cert-manager subgroup, like trust-manager's Bundle.
func belongsToAddOn(kind schema.GroupKind) bool {
	return strings.HasSuffix(kind.Group, "."+project.CertManagerGroup)
}
