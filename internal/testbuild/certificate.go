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

// NoteOwnCertificate tells the test which files the webhook server would have read in a pod. An
// operator that issues its own certificate writes it there.
func (s Settings) NoteOwnCertificate(certFile, keyFile string) {
	// After an error, the test finds no certificate that the webhooks trust, and says so.
	certFile, _ = filepath.Abs(certFile)
	keyFile, _ = filepath.Abs(keyFile)
	_ = os.WriteFile(filepath.Join(s.CertDir, ownCertificateFile), []byte(certFile+"\n"+keyFile), 0o600)
}

// OwnCertificate returns the files that the operator has noted in certDir, or empty strings.
func OwnCertificate(certDir string) (certFile, keyFile string) {
	text, _ := os.ReadFile(filepath.Join(certDir, ownCertificateFile))
	certFile, keyFile, _ = strings.Cut(string(text), "\n")
	return certFile, keyFile
}
