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

// simulateOwnCA stands in for the chart, the Job or OLM that would give the webhooks their CA. If the
// operator injects another CA later, SyncCertificate follows that.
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

	// With our CA, such an operator could count as ready just before it replaces that CA.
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

// WithStandInCA describes the webhook configurations and CRDs that still have the CA which Install
// has injected in place of a chart, a Job or OLM.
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

// SyncCertificate stands in for the kubelet if the operator has injected a CA of its own. It looks
// for a certificate that the webhooks trust, and copies that to CertDir, from which the operator
// serves. It is no error if there is none yet.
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

// keyPairsOfOperator returns what may be the operator's own certificate: the files that its options
// name, and any two values of a Secret in its namespace, since libraries name those differently.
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
