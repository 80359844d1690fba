// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package testbuild

import (
	"os"
	"path/filepath"
	"strings"
)

// ownCertificateFile is the file in Settings.CertDir that NoteOwnCertificate writes.
const ownCertificateFile = "own-certificate.txt"

// NoteOwnCertificate records the certificate and key paths that the webhook server was configured
// with, before the test's settings override them. An operator that issues its own certificate
// writes it to those paths, so the test needs them in order to find it.
func (s Settings) NoteOwnCertificate(certFile, keyFile string) {
	// Errors can be ignored here: the test will report that it found no trusted certificate.
	certFile, _ = filepath.Abs(certFile)
	keyFile, _ = filepath.Abs(keyFile)
	_ = os.WriteFile(filepath.Join(s.CertDir, ownCertificateFile), []byte(certFile+"\n"+keyFile), 0o600)
}

// OwnCertificate returns the paths that NoteOwnCertificate recorded in certDir, or empty strings.
func OwnCertificate(certDir string) (certFile, keyFile string) {
	text, _ := os.ReadFile(filepath.Join(certDir, ownCertificateFile))
	certFile, keyFile, _ = strings.Cut(string(text), "\n")
	return certFile, keyFile
}
