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

// A certificate is a serving certificate together with the CA that was created for it. The CA's key
// is discarded, so the CA can sign nothing else.
type certificate struct {
	tls.Certificate
	ca               *x509.Certificate
	chainPEM, keyPEM []byte
}

// issue creates a certificate for hosts, along with its CA. Both expire at now plus lifetime, where
// now is the API server's time.
func issue(hosts []string, now time.Time, lifetime time.Duration) (*certificate, error) {
	// now is taken from an HTTP Date header, which may have been set by a proxy whose clock is fast.
	// To be safe, start the validity period from the local time if that is earlier. The expiry stays
	// the same.
	clockLead := max(0, time.Until(now))
	validity := pki.Validity{Now: now.Add(-clockLead), Lifetime: clockLead + lifetime}

	ca, err := pki.NewAuthority("webhook CA "+rand.Text(), validity)
	if err != nil {
		return nil, err
	}
	leaf, err := pki.NewServer("webhook server", slices.Compact(slices.Sorted(slices.Values(hosts))), validity, ca)
	if err != nil {
		return nil, err
	}
	keyPEM, err := pki.KeyPEM(leaf.Key)
	if err != nil {
		return nil, err
	}

	c := parse(bundle(leaf.Certificate, ca.Certificate), keyPEM, now)
	if c == nil {
		return nil, fmt.Errorf("a new certificate is not valid at %s: check the clocks of this node and the API server",
			now.Format(time.RFC3339))
	}
	return c, nil
}

// parse decodes a certificate and its key. chainPEM must hold the serving certificate followed by
// its CA. parse returns nil if the certificate is absent, damaged, expired or not yet valid.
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

// validAt reports whether now is within the validity period of c. It returns false if c is nil.
func (c *certificate) validAt(now time.Time) bool {
	return c != nil && !now.Before(c.Leaf.NotBefore) && !now.After(c.Leaf.NotAfter)
}

// due reports whether c is due for renewal, meaning that less than a third of its life remains.
//
// We don't know exactly when c was issued, so its life is estimated as its validity period minus
// the pki.ClockSkew by which it was backdated. The estimate is capped at lifetime, because a slow
// local clock makes the period start long before the certificate was issued (see issue).
func (c *certificate) due(now time.Time, lifetime time.Duration) bool {
	return c.Leaf.NotAfter.Sub(now) < min(lifetime, c.Leaf.NotAfter.Sub(c.Leaf.NotBefore)-pki.ClockSkew)/3
}

// covers reports whether c is valid for all of the hosts. It returns false if c is nil.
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

// unexpired returns the unexpired certificates in the PEM data in text, ignoring parse errors.
func unexpired(text []byte, now time.Time) []*x509.Certificate {
	all, _ := cert.ParseCertsPEM(text)
	return slices.DeleteFunc(all, func(c *x509.Certificate) bool { return now.After(c.NotAfter) })
}

// bundle encodes certificates as PEM, leaving out duplicates.
func bundle(certificates ...*x509.Certificate) (text []byte) {
	for _, c := range certificates {
		if block := pki.CertificatePEM(c); !bytes.Contains(text, block) {
			text = append(text, block...)
		}
	}
	return text
}
