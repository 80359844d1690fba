// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"crypto/tls"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/util/cert"

	"github.com/wherry-dev/wherry/internal/httpserver"
	"github.com/wherry-dev/wherry/internal/pki"
	"github.com/wherry-dev/wherry/webhook/certwatcher"
)

// setUpTLS returns the TLS configuration, or nil without SecureServing. If it
// returns a watcher, the caller must run it while the server is running.
func (s *server) setUpTLS() (config *tls.Config, watcher *certwatcher.CertWatcher, err error) {
	if !s.options.SecureServing {
		return nil, nil, nil
	}
	config = httpserver.TLSConfig(s.options.TLSOpts)
	if !httpserver.HasCertificate(config) {
		watcher, err = s.loadCertificate(config)
	}
	return config, watcher, err
}

// loadCertificate sets the certificate of the server. If there are certificate
// files, it returns a watcher that the caller must run. Otherwise it creates a
// self-signed certificate and returns nil.
func (s *server) loadCertificate(config *tls.Config) (*certwatcher.CertWatcher, error) {
	certFile, keyFile := filepath.Join(s.options.CertDir, s.options.CertName), filepath.Join(s.options.CertDir, s.options.KeyName)
	if fileExists(certFile) && fileExists(keyFile) {
		watcher, err := certwatcher.New(certFile, keyFile)
		if err != nil {
			return nil, err
		}
		config.GetCertificate = watcher.GetCertificate
		return watcher, nil
	}
	s.log.Info("There are no certificate files, using a self-signed certificate", "certificate", certFile, "key", keyFile)
	// Not in GetCertificate, which would take precedence over the Certificates that GetConfigForClient sets in a clone.
	certificate, err := selfSigned(needsRSA(config))
	config.Certificates = []tls.Certificate{certificate}
	return nil, err
}

// needsRSA reports whether the cipher suites of config rule out an ECDSA key,
// which is much quicker to create.
func needsRSA(config *tls.Config) bool {
	forECDSA := func(suite uint16) bool { return strings.Contains(tls.CipherSuiteName(suite), "ECDSA") }
	return len(config.CipherSuites) > 0 && !slices.ContainsFunc(config.CipherSuites, forECDSA)
}

// selfSigned returns a certificate for localhost. It is not renewed.
func selfSigned(rsa bool) (tls.Certificate, error) {
	if rsa {
		chain, key, err := cert.GenerateSelfSignedCertKey("localhost", []net.IP{net.IPv4(127, 0, 0, 1)}, nil)
		if err != nil {
			return tls.Certificate{}, err
		}
		return tls.X509KeyPair(chain, key)
	}
	pair, err := pki.NewServer("localhost", []string{"localhost", "127.0.0.1", "::1"}, pki.Validity{Now: time.Now(), Lifetime: pki.ProcessLifetime}, nil)
	if err != nil {
		return tls.Certificate{}, err
	}
	return pair.TLS(), nil
}

// fileExists also returns true for a file that cannot be read, which must be
// reported as an error.
func fileExists(file string) bool {
	_, err := os.Stat(file)
	return !errors.Is(err, fs.ErrNotExist)
}
