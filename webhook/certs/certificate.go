// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"k8s.io/client-go/util/cert"

	"github.com/wherry-dev/wherry/internal/pki"
)

// certificate is a serving certificate with a CA of its own. The CA's key is not kept, so it can sign nothing else.
type certificate struct {
	tls.Certificate
	ca               *x509.Certificate
	chainPEM, keyPEM []byte
}

// issue creates a certificate and its CA. now is the time of the API server. That time can come from a proxy whose clock is
// ahead, so the validity begins by the local clock if that is earlier.
func issue(hosts []string, now time.Time, lifetime time.Duration) (*certificate, error) {
	earlier := max(0, time.Until(now))
	valid := pki.Validity{Now: now.Add(-earlier), Lifetime: earlier + lifetime}
	ca, err := pki.NewAuthority("webhook CA "+rand.Text(), valid)
	if err != nil {
		return nil, err
	}
	leaf, err := pki.NewServer("webhook server", slices.Compact(slices.Sorted(slices.Values(hosts))), valid, ca)
	if err != nil {
		return nil, err
	}
	keyPEM, err := pki.KeyPEM(leaf.Key)
	if err != nil {
		return nil, err
	}
	c := parse(bundle(leaf.Certificate, ca.Certificate), keyPEM, now)
	if c == nil {
		return nil, fmt.Errorf("a new certificate is not valid at %s: check the clocks of this node and the API server", now.Format(time.RFC3339))
	}
	return c, nil
}

// parse returns nil for a certificate that is absent, damaged, expired or not valid yet.
func parse(chainPEM, keyPEM []byte, now time.Time) *certificate {
	pair, err := tls.X509KeyPair(chainPEM, keyPEM)
	chain := unexpired(chainPEM, now)
	if err != nil || len(chain) != 2 || chain[0].CheckSignatureFrom(chain[1]) != nil {
		return nil
	}
	pair.Leaf = chain[0]
	c := &certificate{Certificate: pair, ca: chain[1], chainPEM: chainPEM, keyPEM: keyPEM}
	if !c.validAt(now) {
		return nil
	}
	return c
}

// validAt is false for nil.
func (c *certificate) validAt(now time.Time) bool {
	return c != nil && !now.Before(c.Leaf.NotBefore) && !now.After(c.Leaf.NotAfter)
}

// due reports whether two thirds of the certificate's life are over. Its life counts as lifetime at most, because a clock
// that is behind makes the validity begin long before the certificate was issued.
func (c *certificate) due(now time.Time, lifetime time.Duration) bool {
	return c.Leaf.NotAfter.Sub(now) < min(lifetime, c.Leaf.NotAfter.Sub(c.Leaf.NotBefore)-pki.ClockSkew)/3
}

// covers is false for nil.
func (c *certificate) covers(hosts []string) bool {
	return c != nil && !slices.ContainsFunc(hosts, func(host string) bool { return c.Leaf.VerifyHostname(host) != nil })
}

func (c *certificate) hosts() []string {
	hosts := slices.Clone(c.Leaf.DNSNames)
	for _, ip := range c.Leaf.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

// unexpired returns the certificates in a PEM text that have not expired. A damaged text has none.
func unexpired(text []byte, now time.Time) []*x509.Certificate {
	all, _ := cert.ParseCertsPEM(text)
	return slices.DeleteFunc(all, func(c *x509.Certificate) bool { return now.After(c.NotAfter) })
}

// bundle returns certificates as PEM, each one once.
func bundle(certificates ...*x509.Certificate) (text []byte) {
	for _, c := range certificates {
		if one := pki.CertificatePEM(c); !bytes.Contains(text, one) {
			text = append(text, one...)
		}
	}
	return text
}
