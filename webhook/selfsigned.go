// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"crypto/tls"
	"time"

	"github.com/wherry-dev/wherry/internal/pki"
)

// SelfSigned is a self-signed certificate in memory. Use it for webhooks during
// development, and for metrics if clients do not verify the server.
type SelfSigned struct {
	// CABundle is the certificate as PEM. Set it as the caBundle of the webhook
	// configuration, so that the API server trusts the server.
	CABundle []byte

	certificate tls.Certificate
}

// NewSelfSigned creates a certificate for the given names and IP addresses. The
// default is localhost with its addresses. The certificate is valid for ten
// years.
func NewSelfSigned(hosts ...string) (*SelfSigned, error) {
	if len(hosts) == 0 {
		hosts = []string{"localhost", "127.0.0.1", "::1"}
	}
	pair, err := pki.NewServer(hosts[0], hosts, pki.Validity{Now: time.Now(), Lifetime: pki.ProcessLifetime}, nil)
	if err != nil {
		return nil, err
	}
	return &SelfSigned{CABundle: pki.CertificatePEM(pair.Certificate), certificate: pair.TLS()}, nil
}

// TLS makes a server use the certificate. Add it to Options.TLSOpts.
func (s *SelfSigned) TLS(config *tls.Config) {
	config.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &s.certificate, nil }
}
