// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package install

// This file makes the API server trust the operator's webhooks in a test, by generating a
// self-signed certificate for the operator to serve and injecting its CA into the manifests.

import (
	"errors"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/cert"
)

// writeCertificate generates a certificate for hosts, which must not be empty. It writes the files
// of a cert-manager Secret to CertDir, and records and returns the chain in PEM. The chain ends with
// its CA, so it also serves as a CA bundle.
func (i *Installer) writeCertificate(hosts []string) ([]byte, error) {
	chain, key, err := cert.GenerateSelfSignedCertKey(hosts[0], nil, hosts[1:])
	if err != nil {
		return nil, err
	}

	err = errors.Join(
		os.WriteFile(filepath.Join(i.options.CertDir, "tls.crt"), chain, 0o600),
		os.WriteFile(filepath.Join(i.options.CertDir, "tls.key"), key, 0o600),
		os.WriteFile(filepath.Join(i.options.CertDir, "ca.crt"), chain, 0o600),
	)
	if err != nil {
		return nil, err
	}

	i.writtenChain = chain
	return chain, nil
}

// injectCA sets the caBundle of each webhook in object, which is a webhook configuration or a CRD.
// bundle is base64-encoded PEM.
func injectCA(object map[string]any, bundle string) {
	admissionWebhooks, _ := object["webhooks"].([]any)
	for _, webhook := range admissionWebhooks {
		setCABundle(webhook, bundle)
	}

	conversionWebhook, _, _ := unstructured.NestedFieldNoCopy(object, "spec", "conversion", "webhook")
	setCABundle(conversionWebhook, bundle)
}

// setCABundle sets the caBundle of one webhook, given as decoded JSON. It ignores an absent
// webhook, and leaves a malformed one for the API server to report when the object is applied.
func setCABundle(webhook any, bundle string) {
	if fields, ok := webhook.(map[string]any); ok {
		_ = unstructured.SetNestedField(fields, bundle, "clientConfig", "caBundle")
	}
}
