// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package install

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/cert"

	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// simulateCertManager stands in for cert-manager if the manifests rely on it for their webhooks. It
// issues the serving certificate, injects the CA into the annotated objects, and removes the
// objects that only cert-manager would act on.
func (i *Installer) simulateCertManager() error {
	for _, object := range i.project.Objects {
		if len(project.ServiceHooks(object)) == 0 {
			continue
		}
		source := project.SourceOfCA(i.project.Objects, object)
		if source == "" {
			continue
		}
		if len(i.project.CalledHooks(object)) == 0 && project.FindCertificate(i.project.Objects, source) == nil {
			continue // a leftover annotation does no harm if the webhook is never called
		}

		ca, err := i.issue(source)
		if err != nil {
			return fmt.Errorf("%s: %w", project.Describe(object), err)
		}
		injectCA(object.Object, base64.StdEncoding.EncodeToString(ca))
	}

	// A migrated operator may read a certificate without having webhooks, as for its metrics.
	_, statErr := os.Stat(filepath.Join(i.options.CertDir, "tls.crt"))
	if statErr != nil && i.project.Layout.IsMigrated() && len(i.project.CertificateMounts()) > 0 {
		if _, err := i.writeCertificate([]string{"localhost"}); err != nil {
			return err
		}
	}

	// Delete from a copy, because isForCertManager reads the objects in the meantime.
	i.project.Objects = slices.DeleteFunc(slices.Clone(i.project.Objects), i.isForCertManager)
	return nil
}

// isForCertManager reports whether object is one of cert-manager that should not be installed,
// because no cert-manager runs here to act on it. One from test/prerequisites is there for the
// operator to read, so it is installed if its CRD is. If not, isForCertManager logs a warning.
func (i *Installer) isForCertManager(object *unstructured.Unstructured) bool {
	kind := object.GroupVersionKind().GroupKind()
	isShipped := i.project.PrerequisiteFile(object) == ""
	isClusterIssuer := kind.Group == project.CertManagerGroup && kind.Kind == "ClusterIssuer"
	isOfAddOn := strings.HasSuffix(kind.Group, "."+project.CertManagerGroup) // such as trust-manager

	switch {
	case isClusterIssuer || isOfAddOn:
		return isShipped && i.project.CRDSpec(kind).Group == ""
	case kind.Group != project.CertManagerGroup || kind.Kind != "Certificate" && kind.Kind != "Issuer":
		return false
	case isShipped:
		return true
	case i.project.CRDSpec(kind).Group != "":
		return false // a prerequisite whose CRD is in the manifests
	}

	i.warn(object, "is not installed: put its CRD into test/prerequisites")
	return true
}

// issue returns a self-signed certificate chain, in PEM, for the Certificate object that name
// identifies as NAMESPACE/NAME.
func (i *Installer) issue(name string) ([]byte, error) {
	certificate := project.FindCertificate(i.project.Objects, name)
	if certificate == nil {
		return nil, fmt.Errorf("its annotation %s refers to the Certificate %s, which is not in the manifests: see config/cert-manager",
			project.InjectCAFrom, name)
	}
	if chain, err := os.ReadFile(filepath.Join(i.options.CertDir, "tls.crt")); err == nil {
		return chain, nil // the operator has only one webhook server
	}

	hosts := i.project.ServedNames(certificate)
	if len(hosts) == 0 {
		return nil, fmt.Errorf("the Certificate %s has no dnsNames: add the DNS name of the webhook Service", name)
	}

	i.hasIssued = true
	return i.writeCertificate(hosts)
}

// writeCertificate writes the files of a cert-manager Secret to CertDir, with a self-signed
// certificate for hosts, and returns its chain in PEM.
func (i *Installer) writeCertificate(hosts []string) ([]byte, error) {
	chain, key, err := cert.GenerateSelfSignedCertKey(hosts[0], nil, hosts[1:])
	if err != nil {
		return nil, err
	}
	return chain, errors.Join(
		os.WriteFile(filepath.Join(i.options.CertDir, "tls.crt"), chain, 0o600),
		os.WriteFile(filepath.Join(i.options.CertDir, "tls.key"), key, 0o600),
		os.WriteFile(filepath.Join(i.options.CertDir, "ca.crt"), chain, 0o600),
	)
}

// injectCA sets the caBundle of each webhook in a webhook configuration or a CRD.
func injectCA(object map[string]any, ca string) {
	hooks, _ := object["webhooks"].([]any)
	conversion, _, _ := unstructured.NestedFieldNoCopy(object, "spec", "conversion", "webhook")
	for _, hook := range append(hooks, conversion) {
		if fields, ok := hook.(map[string]any); ok {
			// This fails only for a malformed clientConfig, which the API server will report.
			_ = unstructured.SetNestedField(fields, ca, "clientConfig", "caBundle")
		}
	}
}

// HasIssuedCertificate reports whether Install has written a certificate for the webhooks to CertDir.
func (i *Installer) HasIssuedCertificate() bool { return i.hasIssued }
