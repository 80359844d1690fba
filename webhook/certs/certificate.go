// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"slices"
	"time"

	"k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"
)

// clockSkew is how far the clock of an API server can be behind.
const clockSkew = time.Hour

// certificate is a serving certificate with a CA of its own. The CA's key is not kept, so it can sign nothing else.
type certificate struct {
	tls.Certificate
	ca               *x509.Certificate
	chainPEM, keyPEM []byte
}

// issue creates a certificate and its CA.
func issue(hosts []string, lifetime time.Duration) (*certificate, error) {
	from, to := time.Now().Add(-clockSkew), time.Now().Add(lifetime)
	ca, caKey, err := sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: "webhook CA " + rand.Text()}, NotBefore: from, NotAfter: to,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}, nil, nil)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "webhook server"}, NotBefore: from, NotAfter: to,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for _, host := range slices.Compact(slices.Sorted(slices.Values(hosts))) {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	leaf, key, err := sign(template, ca, caKey)
	if err != nil {
		return nil, err
	}
	keyPEM, err := keyutil.MarshalPrivateKeyToPEM(key)
	if err != nil {
		return nil, err
	}
	return parse(bundle(leaf, ca), keyPEM), nil
}

// sign creates a key and its certificate. Without a parent, it signs itself.
func sign(template, parent *x509.Certificate, parentKey *ecdsa.PrivateKey) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	if parent == nil {
		parent, parentKey = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), parentKey)
	if err != nil {
		return nil, nil, err
	}
	signed, err := x509.ParseCertificate(der)
	return signed, key, err
}

// parse returns nil for a certificate that is absent, damaged or expired.
func parse(chainPEM, keyPEM []byte) *certificate {
	pair, err := tls.X509KeyPair(chainPEM, keyPEM)
	chain := validIn(chainPEM)
	if err != nil || len(chain) != 2 || chain[0].CheckSignatureFrom(chain[1]) != nil {
		return nil
	}
	pair.Leaf = chain[0]
	return &certificate{Certificate: pair, ca: chain[1], chainPEM: chainPEM, keyPEM: keyPEM}
}

// due reports whether two thirds of the certificate's life are over.
func (c *certificate) due() bool {
	return time.Until(c.Leaf.NotAfter) < (c.Leaf.NotAfter.Sub(c.Leaf.NotBefore)-clockSkew)/3
}

func (c *certificate) covers(hosts []string) bool {
	return !slices.ContainsFunc(hosts, func(host string) bool { return c.Leaf.VerifyHostname(host) != nil })
}

func (c *certificate) hosts() []string {
	hosts := slices.Clone(c.Leaf.DNSNames)
	for _, ip := range c.Leaf.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

// validIn returns the certificates in a PEM text that have not expired. A damaged text has none.
func validIn(text []byte) []*x509.Certificate {
	all, _ := cert.ParseCertsPEM(text)
	return slices.DeleteFunc(all, func(c *x509.Certificate) bool { return time.Now().After(c.NotAfter) })
}

// bundle returns certificates as PEM, each one once.
func bundle(certificates ...*x509.Certificate) (text []byte) {
	for _, c := range certificates {
		if one, _ := cert.EncodeCertificates(c); !bytes.Contains(text, one) { // it writes to memory, which cannot fail
			text = append(text, one...)
		}
	}
	return text
}
