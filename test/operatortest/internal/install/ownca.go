// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package install

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/testbuild"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// simulateOwnCA provides the webhooks' certificate for a migrated project that does not use
// cert-manager. In a real cluster, a chart, a Job or OLM would do that, but none of them runs in a
// test. If the operator later injects a CA of its own, SyncCertificate switches to the matching
// certificate.
func (i *Installer) simulateOwnCA() error {
	if !i.project.HasOwnCA {
		return nil
	}

	var hosts []string
	for _, object := range i.project.Objects {
		for _, hook := range project.ServiceHooks(object) {
			hosts = append(hosts, project.HostOf(hook))
		}
	}
	ca, err := i.writeCertificate(hosts)
	if err != nil {
		return err
	}

	// If the operator issues its own certificate, leave the caBundle empty. With a stand-in CA, the
	// operator could appear ready just before it replaces that CA.
	if i.project.OperatorFillsSecret() {
		_, _ = fmt.Fprintln(i.options.Log, "The Secret for the certificate is empty, so the operator must fill it and inject its CA.")
		return nil
	}

	_, _ = fmt.Fprintln(i.options.Log, "The webhooks do not use cert-manager, so the test gives them a certificate. "+
		"It runs no Job or installer that would do so in a real cluster.")
	i.standInCA = ca
	for _, object := range i.project.Objects {
		if len(project.ServiceHooks(object)) > 0 {
			injectCA(object.Object, base64.StdEncoding.EncodeToString(ca))
		}
	}
	return nil
}

// WithStandInCA returns the kind and name of each webhook configuration and CRD that still carries
// the CA that Install injected in place of a chart, a Job or OLM. In other words, the operator has
// not injected its own CA into them.
func (i *Installer) WithStandInCA(ctx context.Context) (sets.Set[string], error) {
	descriptions := sets.New[string]()
	if i.standInCA == nil {
		return descriptions, nil
	}

	webhooks, err := i.Webhooks(ctx)
	if err != nil {
		return nil, err
	}
	for _, webhook := range webhooks {
		if bytes.Equal(webhook.CABundle, i.standInCA) {
			descriptions.Insert(webhook.Object)
		}
	}
	return descriptions, nil
}

// SyncCertificate keeps the certificate that the operator serves in step with a CA that the
// operator injected itself. In a real cluster, the kubelet would update the mounted Secret. Here,
// SyncCertificate looks for a certificate that the webhooks trust and copies it to CertDir. It is
// not an error if there is none yet.
func (i *Installer) SyncCertificate(ctx context.Context) error {
	webhooks, err := i.Webhooks(ctx)
	if err != nil {
		return err
	}
	certFile := filepath.Join(i.options.CertDir, corev1.TLSCertKey)
	keyFile := filepath.Join(i.options.CertDir, corev1.TLSPrivateKeyKey)
	if readKeyPair(certFile, keyFile).isTrustedBy(webhooks) {
		return nil
	}

	candidates, err := i.keyPairsOfOperator(ctx)
	if err != nil {
		return err
	}
	for _, pair := range candidates {
		if pair.isTrustedBy(webhooks) {
			return pair.write(certFile, keyFile)
		}
	}
	return nil
}

// keyPairsOfOperator returns the candidates for the operator's own certificate: the files named in
// its options, and every pair of values from a Secret in its namespace, since libraries use
// different key names.
func (i *Installer) keyPairsOfOperator(ctx context.Context) ([]keyPair, error) {
	var secrets corev1.SecretList
	if err := i.options.Client.List(ctx, &secrets, client.InNamespace(i.project.Pod.Namespace)); err != nil {
		return nil, err
	}

	pairs := []keyPair{readKeyPair(testbuild.OwnCertificate(i.options.CertDir))}
	for _, secret := range secrets.Items {
		for _, chain := range secret.Data {
			for _, key := range secret.Data {
				pairs = append(pairs, keyPair{chain: chain, key: key, secret: secret.Data})
			}
		}
	}
	return pairs, nil
}
