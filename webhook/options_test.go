// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

// disabledPort is a value of Options.Port that turns the server off.
const disabledPort = -1

func requireNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withConfigForClient returns TLSOpts that set a GetConfigForClient with fixed results. With such a
// function, a server starts even if it has no certificate files.
func withConfigForClient(result *tls.Config, err error) []func(*tls.Config) {
	return []func(*tls.Config){func(c *tls.Config) {
		c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return result, err }
	}}
}

// A server uses the address, certificate files and mux of its options, or else the defaults.
func TestAddressFilesAndMuxOfAServer(t *testing.T) {
	dir, pair := t.TempDir(), newKeyPair(t)
	t.Setenv("TMPDIR", dir)
	defaultDir := filepath.Join(dir, "k8s-webhook-server", "serving-certs")
	requireNoError(t, os.MkdirAll(defaultDir, 0o700))
	write(t, defaultDir, "tls.crt", pair.cert, "tls.key", pair.key)
	write(t, dir, "custom.crt", pair.cert, "custom.key", pair.key)

	tests := map[string]struct {
		options     Options
		wantAddress string
	}{
		"defaults": {wantAddress: ":9443"},
		"custom": {
			options: Options{
				Host: "::1", Port: 7,
				CertDir: dir, CertName: "custom.crt", KeyName: "custom.key",
				WebhookMux: http.NewServeMux(),
			},
			wantAddress: "[::1]:7",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			// Start gets as far as listening only if it has found the certificate files.
			server := &DefaultServer{Options: tc.options}
			server.listen = func(_ context.Context, address string) (net.Listener, error) {
				return nil, fmt.Errorf("asked to listen at %s", address)
			}

			err := server.Start(t.Context())

			expect.Contains(t, "error of Start", fmt.Sprint(err), "asked to listen at "+tc.wantAddress+";")
			if tc.options.WebhookMux != nil {
				expect.Equal(t, "the given mux is used", server.WebhookMux() == tc.options.WebhookMux, true)
			}
		})
	}
}

func TestTakenPortIsReported(t *testing.T) {
	dir, pair := t.TempDir(), newKeyPair(t)
	write(t, dir, "tls.crt", pair.cert, "tls.key", pair.key)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	requireNoError(t, err)
	takenPort := listener.Addr().(*net.TCPAddr).Port

	err = NewServer(Options{CertDir: dir, Host: "127.0.0.1", Port: takenPort}).Start(t.Context())

	expect.Contains(t, "error of Start", fmt.Sprint(err), "address already in use")
	requireNoError(t, listener.Close())
}

// NewSelfSigned sorts its hosts into DNS names and IP addresses. The default is the local machine.
func TestHostsOfASelfSignedCertificate(t *testing.T) {
	const tenYears = 10 * 365 * 24 * time.Hour
	tests := map[string]struct {
		hosts, wantNames []string
		wantIPs          []net.IP
	}{
		"default": {
			wantNames: []string{"localhost"},
			wantIPs:   []net.IP{net.ParseIP("127.0.0.1"), net.ParseIP("::1")},
		},
		"names and addresses": {
			hosts:     []string{"a", "::1", "b"},
			wantNames: []string{"a", "b"},
			wantIPs:   []net.IP{net.ParseIP("::1")},
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			selfSigned, err := NewSelfSigned(tc.hosts...)
			requireNoError(t, err)

			leaf := selfSigned.certificate.Leaf
			expect.Equal(t, "DNS names", leaf.DNSNames, tc.wantNames)
			expect.Equal(t, "IP addresses", leaf.IPAddresses, tc.wantIPs)
			if lifetime := leaf.NotAfter.Sub(leaf.NotBefore); lifetime < tenYears {
				t.Errorf("the certificate is valid for %s, want at least %s", lifetime, tenYears)
			}
		})
	}

	t.Run("a name that is not ASCII is rejected", func(t *testing.T) {
		_, err := NewSelfSigned("bücher")
		expect.Contains(t, "error", fmt.Sprint(err), "bücher")
	})
}

// With ClientCAName, the server wraps the user's GetConfigForClient. The wrapper must pass on an
// error, or a config that has client CAs of its own, unchanged.
func TestConfigForClientKeepsItsOwnCAsAndErrors(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "ca.crt", newKeyPair(t).cert)
	tests := map[string]struct {
		config *tls.Config
		err    error
	}{
		"own client CAs": {config: &tls.Config{ClientCAs: x509.NewCertPool()}},
		"error":          {err: errors.New("refused")},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				options := Options{CertDir: dir, ClientCAName: "ca.crt", TLSOpts: withConfigForClient(tc.config, tc.err)}
				server := &DefaultServer{Options: options}
				stopServer := newMemoryNetwork().run(t, server)

				// Neither case supplies a certificate, and the health check says so.
				checkCertificate := server.CertificateChecker(0)
				expect.Contains(t, "health check", fmt.Sprint(checkCertificate(nil)), "there is no certificate")

				config, err := server.tls.GetConfigForClient(nil)
				expect.ErrorIs(t, "GetConfigForClient", err, tc.err)
				if config != tc.config {
					t.Errorf("GetConfigForClient returned %p, want the user's config %p", config, tc.config)
				}
				requireNoError(t, stopServer())
			})
		})
	}
}

// With GetConfigForClient, the certificate files may be missing, but other read errors still count.
func TestUnreadableCertificateIsNotTakenForAMissingOne(t *testing.T) {
	server := &DefaultServer{Options: Options{
		CertDir:  t.TempDir(),
		CertName: ".", // a directory, which cannot be read as a file
		TLSOpts:  withConfigForClient(nil, nil),
	}}
	server.listen = func(context.Context, string) (net.Listener, error) {
		return nil, errors.New("must not listen")
	}

	err := server.Start(t.Context())

	expect.ErrorIs(t, "Start", err, syscall.EISDIR)
	if strings.Contains(fmt.Sprint(err), "there is no certificate") {
		t.Errorf("got error %q, want no advice about a missing certificate", err)
	}
}
