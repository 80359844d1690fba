// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package install

import (
	"crypto/tls"
	"errors"
	"os"
	"slices"

	"k8s.io/client-go/util/cert"
)

// A keyPair may be a chain of certificates and its private key, in PEM.
type keyPair struct{ chain, key []byte }

// readKeyPair returns the contents of two files. A missing file gives a pair that nobody trusts.
func readKeyPair(certFile, keyFile string) keyPair {
	chain, _ := os.ReadFile(certFile)
	key, _ := os.ReadFile(keyFile)
	return keyPair{chain: chain, key: key}
}

// isTrustedBy reports whether the key fits the chain, and each of the webhooks accepts that.
func (p keyPair) isTrustedBy(webhooks []Webhook) bool {
	if _, err := tls.X509KeyPair(p.chain, p.key); err != nil {
		return false
	}
	chain, err := cert.ParseCertsPEM(p.chain)
	if err != nil {
		return false
	}

	rejects := func(webhook Webhook) bool { return webhook.Verify(chain) != nil }
	return !slices.ContainsFunc(webhooks, rejects)
}

// write replaces the two files by renaming, so that the operator never reads half of one. The
// certificate comes last, because that is the file for which an operator waits.
func (p keyPair) write(certFile, keyFile string) error {
	const suffix = ".new"
	if err := errors.Join(os.WriteFile(certFile+suffix, p.chain, 0o600), os.WriteFile(keyFile+suffix, p.key, 0o600)); err != nil {
		return err
	}
	return errors.Join(os.Rename(keyFile+suffix, keyFile), os.Rename(certFile+suffix, certFile))
}
