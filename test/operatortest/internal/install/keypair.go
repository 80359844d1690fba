// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package install

import (
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"k8s.io/client-go/util/cert"
)

// A keyPair is a certificate chain and a private key in PEM that may be the operator's serving
// certificate. It may also be arbitrary data, so check it with isTrustedBy.
type keyPair struct {
	chain, key []byte
	secret     map[string][]byte // all values of the Secret that has them, or nil
}

// readKeyPair reads a keyPair from two files. If one is missing, no webhook will trust the pair.
func readKeyPair(certFile, keyFile string) keyPair {
	chain, _ := os.ReadFile(certFile)
	key, _ := os.ReadFile(keyFile)
	return keyPair{chain: chain, key: key}
}

// isTrustedBy reports whether the key matches the chain, and every webhook trusts the chain.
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

// write writes the two files, along with the Secret's other values in the same directory. It writes
// the certificate last, because that is the file an operator waits for.
func (p keyPair) write(certFile, keyFile string) error {
	for name, value := range p.secret {
		file := filepath.Join(filepath.Dir(certFile), name)
		if file == certFile {
			continue
		}
		if err := replaceFile(file, value); err != nil {
			return err
		}
	}
	return errors.Join(replaceFile(keyFile, p.key), replaceFile(certFile, p.chain))
}

// replaceFile writes file atomically, so that the operator never reads a partial file.
func replaceFile(file string, content []byte) error {
	temporary := file + "~"
	if err := os.WriteFile(temporary, content, 0o600); err != nil {
		return err
	}
	return os.Rename(temporary, file)
}
