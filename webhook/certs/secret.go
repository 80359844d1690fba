// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"cmp"
	"crypto/x509"
	"errors"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// The Secret's annotation, and its data keys other than tls.crt and tls.key.
const (
	trustedKey   = "ca.crt"   // all CAs that the targets must trust
	nextChainKey = "next.crt" // during a renewal, the new certificate and its CA
	nextKeyKey   = "next.key" // during a renewal, the new private key

	// ownedMark is the annotation that marks a Secret as managed by this package.
	ownedMark = "wherry.dev/webhook-certificate"
)

var errForeignSecret = errors.New("the Secret holds a certificate that this operator did not create: " +
	"use a different Secret, or delete this one if it is yours and nothing else uses it")

// state is the decoded content of the Secret in which the replicas share their certificate. Its CAs
// are copied to the "targets": the webhook configurations and CRDs that call this server.
type state struct {
	current *certificate        // the certificate to serve
	next    *certificate        // its successor during a renewal; otherwise nil
	trusted []*x509.Certificate // CAs to keep publishing, such as that of the previous certificate
}

// stateOf decodes secret, skipping certificates that are damaged or not valid at now. It returns
// errForeignSecret if the Secret holds certificate data that this package did not write.
func stateOf(secret *corev1.Secret, now time.Time) (state, error) {
	data := secret.Data
	if !metav1.HasAnnotation(secret.ObjectMeta, ownedMark) &&
		len(data[corev1.TLSCertKey])+len(data[corev1.TLSPrivateKeyKey])+len(data[trustedKey]) > 0 {
		return state{}, errForeignSecret
	}

	s := state{
		current: parse(data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey], now),
		next:    parse(data[nextChainKey], data[nextKeyKey], now),
		trusted: unexpired(data[trustedKey], now),
	}
	if s.current == nil {
		s.current, s.next = s.next, nil
	}
	return s, nil
}

// cas returns the PEM bundle of the CAs that every target must trust.
func (s *state) cas() []byte {
	all := append(slices.Clone(s.trusted), s.current.ca)
	if s.next != nil {
		all = append(all, s.next.ca)
	}
	return bundle(all...)
}

// certificateFor returns the certificate to serve for hosts, or nil if none covers them all. It
// switches to the next certificate early if calls would fail with the current one.
func (s *state) certificateFor(hosts []string) *certificate {
	for _, c := range []*certificate{s.current, s.next} {
		if c.covers(hosts) {
			return c
		}
	}
	return nil
}

// writeTo stores s in secret, preserving unrelated keys.
func (s *state) writeTo(secret *corev1.Secret) {
	metav1.SetMetaDataAnnotation(&secret.ObjectMeta, ownedMark, "true")
	if secret.Data == nil {
		secret.Data = map[string][]byte{}
	}

	data := secret.Data
	data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey] = s.current.chainPEM, s.current.keyPEM
	delete(data, nextChainKey)
	delete(data, nextKeyKey)
	if s.next != nil {
		data[nextChainKey], data[nextKeyKey] = s.next.chainPEM, s.next.keyPEM
	}
	data[trustedKey] = s.cas()
}

// advance issues the first certificate, or takes the next step of a renewal if one is due. A
// renewal has three steps:
//
//  1. Issue the next certificate, whose CA the keeper then publishes to the targets.
//  2. After o.leadTime, make that certificate the current one.
//  3. After o.overlap, stop trusting the old CA.
//
// publishedFor is how long the CAs of s have been present in every target. served is the
// certificate that this replica is serving, or nil.
func (s *state) advance(o *Options, now time.Time, publishedFor time.Duration, served *certificate) (err error) {
	switch newest := cmp.Or(s.next, s.current); {
	case s.current == nil && served.validAt(now):
		// The Secret was deleted or damaged. To avoid interrupting the webhooks, keep serving the same
		// certificate and replace it through an ordinary renewal.
		s.current = served
		s.next, err = issue(o.hosts(), now, o.Lifetime)
	case s.current == nil:
		s.current, err = issue(o.hosts(), now, o.Lifetime)
	case !newest.covers(o.hosts()):
		// A host was added to the options. Cover the old hosts too, because other replicas still need
		// them during a rolling update.
		s.next, err = issue(slices.Concat(s.current.hosts(), newest.hosts(), o.hosts()), now, o.Lifetime)
	case s.next != nil:
		if publishedFor >= o.leadTime() { // step 2
			s.current, s.next = s.next, nil
		}
	case s.current.due(now, o.Lifetime): // step 1
		s.next, err = issue(o.hosts(), now, o.Lifetime)
	case publishedFor >= o.overlap(): // step 3
		s.trusted = nil
	}
	return err
}
