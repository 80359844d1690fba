// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"testing"

	"github.com/go-logr/logr"
)

// An empty CA file must give an empty pool. With a nil pool, crypto/tls would trust every client
// that has a certificate from one of the system's CAs.
func TestEmptyClientCAFileTrustsNobodyUntilItIsFilled(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "ca.crt", []byte{})
	caFile, err := newClientCA(filepath.Join(dir, "ca.crt"), logr.Discard())
	requireNoError(t, err)
	config := &tls.Config{}
	caFile.require(config) // makes config verify clients against the file

	requireNoError(t, caFile.read())
	expectClientCAs(t, "empty file", config, nil)

	caPEM := newKeyPair(t).cert
	write(t, dir, "ca.crt", caPEM)
	requireNoError(t, caFile.read())
	expectClientCAs(t, "filled file", config, caPEM)
}

// expectClientCAs checks that a new connection gets a non-nil pool with exactly the CAs in wantPEM.
func expectClientCAs(t *testing.T, what string, config *tls.Config, wantPEM []byte) {
	t.Helper()
	want := x509.NewCertPool()
	want.AppendCertsFromPEM(wantPEM)

	got, err := config.GetConfigForClient(nil)
	requireNoError(t, err)
	if !want.Equal(got.ClientCAs) {
		t.Errorf("%s: got the client CAs %v, want %v", what, got.ClientCAs, want)
	}
}
