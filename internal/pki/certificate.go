// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package pki

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"time"
)

// ClockSkew is how far certificates are backdated, so that a verifier whose clock is behind still
// accepts them.
const ClockSkew = time.Hour

// ProcessLifetime is the lifetime of in-memory certificates that are never renewed. It is long
// enough to outlast any process.
const ProcessLifetime = 10 * 365 * 24 * time.Hour

// Validity is a certificate's validity period, from ClockSkew before Now until Lifetime after it.
type Validity struct {
	Now      time.Time
	Lifetime time.Duration
}

// Pair is a certificate and its private key.
type Pair struct {
	Certificate *x509.Certificate
	Key         *ecdsa.PrivateKey
}

// TLS converts the pair for use in a tls.Config.
func (p *Pair) TLS() tls.Certificate {
	return tls.Certificate{Certificate: [][]byte{p.Certificate.Raw}, PrivateKey: p.Key, Leaf: p.Certificate}
}

// NewAuthority returns a self-signed CA.
func NewAuthority(name string, validity Validity) (*Pair, error) {
	return sign(&x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, KeyUsage: x509.KeyUsageCertSign}, validity, nil)
}

// NewServer returns a server certificate for hosts, which are DNS names or IP addresses. Empty
// hosts are ignored. If ca is nil, the certificate is self-signed.
func NewServer(name string, hosts []string, validity Validity, ca *Pair) (*Pair, error) {
	template := leaf(pkix.Name{CommonName: name}, x509.ExtKeyUsageServerAuth)
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else if host != "" {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return sign(template, validity, ca)
}

// NewClient returns a client certificate that an API server authenticates as user, with the given
// groups.
func NewClient(user string, groups []string, validity Validity, ca *Pair) (*Pair, error) {
	return sign(leaf(pkix.Name{CommonName: user, Organization: groups}, x509.ExtKeyUsageClientAuth), validity, ca)
}

// leaf returns the template for a certificate that is not a CA.
func leaf(subject pkix.Name, usage x509.ExtKeyUsage) *x509.Certificate {
	return &x509.Certificate{
		Subject:     subject,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{usage},
	}
}

// sign generates a key, and issues a certificate for it from template. The certificate is signed by
// ca, or self-signed if ca is nil. Package x509 chooses a random serial number.
func sign(template *x509.Certificate, validity Validity, ca *Pair) (*Pair, error) {
	template.NotBefore, template.NotAfter = validity.Now.Add(-ClockSkew), validity.Now.Add(validity.Lifetime)
	template.BasicConstraintsValid = true

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("create a key for %q: %w", template.Subject.CommonName, err)
	}
	if ca == nil {
		ca = &Pair{template, key}
	}

	pair := &Pair{Key: key}
	der, err := x509.CreateCertificate(rand.Reader, template, ca.Certificate, key.Public(), ca.Key)
	if err == nil {
		pair.Certificate, err = x509.ParseCertificate(der)
	}
	if err != nil {
		return nil, fmt.Errorf("create a certificate for %q: %w", template.Subject.CommonName, err)
	}
	return pair, nil
}

// CertificatePEM returns a certificate in PEM format.
func CertificatePEM(certificate *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw})
}

// KeyPEM returns a private key in PEM format.
func KeyPEM(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode a key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), nil
}
