// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/cert"
)

const (
	certManagerGroup = "cert-manager.io"
	injectCAFrom     = certManagerGroup + "/inject-ca-from"
)

// simulateCertManager stands in for cert-manager if the manifests rely on it for their webhooks. It
// issues the serving certificate, injects the CA into the annotated objects, and removes the
// objects that only cert-manager would act on.
func (r *Rehearsal) simulateCertManager() error {
	m := r.manifests
	for _, object := range m.objects {
		if len(serviceHooks(object)) == 0 || object.GetAnnotations()[injectCAFrom] == "" {
			continue
		}

		ca, err := r.issue(object.GetAnnotations()[injectCAFrom])
		if err != nil {
			return fmt.Errorf("%s: %w", describe(object), err)
		}
		injectCA(object.Object, base64.StdEncoding.EncodeToString(ca))
	}

	// Delete from a copy, because isForCertManager reads m.objects in the meantime.
	m.objects = slices.DeleteFunc(slices.Clone(m.objects), r.isForCertManager)
	return nil
}

// isForCertManager reports whether object is a Certificate or Issuer that should not be installed,
// because no cert-manager runs here to act on it. One from test/prerequisites is there for the
// operator to read, so it is installed if its CRD is. If not, isForCertManager logs a warning.
func (r *Rehearsal) isForCertManager(object *unstructured.Unstructured) bool {
	kind := object.GroupVersionKind().GroupKind()
	switch {
	case kind.Group != certManagerGroup || kind.Kind != "Certificate" && kind.Kind != "Issuer":
		return false
	case r.manifests.prerequisiteFiles[object] == "":
		return true // shipped by the project
	case r.crdSpec(kind).Group != "":
		return false // a prerequisite whose CRD is in the manifests
	}

	r.warn(object, "is not installed: put its CRD into test/prerequisites")
	return true
}

// issue returns a self-signed certificate chain, in PEM, for the Certificate object that name
// identifies as NAMESPACE/NAME.
//
// The first call writes the certificate and its key to r.tempDir, and points the operator at that
// directory in place of its volume. Later calls return the same chain, because the operator has
// only one webhook server.
func (r *Rehearsal) issue(name string) ([]byte, error) {
	i := slices.IndexFunc(r.manifests.objects, func(object *unstructured.Unstructured) bool {
		return object.GetKind() == "Certificate" && object.GetNamespace()+"/"+object.GetName() == name
	})
	if i < 0 {
		return nil, fmt.Errorf("its annotation %s refers to the Certificate %s, which is not in the manifests: see config/cert-manager",
			injectCAFrom, name)
	}

	certFile := filepath.Join(r.tempDir, "tls.crt")
	if chain, err := os.ReadFile(certFile); err == nil {
		return chain, nil
	}

	hosts, _, _ := unstructured.NestedStringSlice(r.manifests.objects[i].Object, "spec", "dnsNames")
	if len(hosts) == 0 {
		return nil, fmt.Errorf("the Certificate %s has no dnsNames: add the DNS name of the webhook Service", name)
	}
	chain, key, err := cert.GenerateSelfSignedCertKey(hosts[0], nil, hosts[1:])
	if err != nil {
		return nil, err
	}

	r.options.Args = append(slices.Clip(r.options.Args), "--webhook-cert-path="+r.tempDir)
	return chain, errors.Join(
		os.WriteFile(certFile, chain, 0o600),
		os.WriteFile(filepath.Join(r.tempDir, "tls.key"), key, 0o600),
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
