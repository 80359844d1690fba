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

// The Secret has these keys beside tls.crt and tls.key, and this annotation.
const (
	trustedKey   = "ca.crt"
	nextChainKey = "next.crt"
	nextKeyKey   = "next.key"
	ownedMark    = "wherry.dev/webhook-certificate"
)

var errForeignSecret = errors.New("it holds a certificate that this program did not create: " +
	"name another Secret, or delete this one if it is yours and nothing else uses it")

// state is what the Secret holds.
type state struct {
	current *certificate // is served
	next    *certificate // will be served once its CA is known everywhere; usually nil
	trusted []*x509.Certificate
}

// stateOf leaves out certificates that cannot be served now.
func stateOf(secret *corev1.Secret, now time.Time) (state, error) {
	data := secret.Data
	if !metav1.HasAnnotation(secret.ObjectMeta, ownedMark) && len(data[corev1.TLSCertKey])+len(data[corev1.TLSPrivateKeyKey])+len(data[trustedKey]) > 0 {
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

// cas returns the CAs that the named objects must have, as PEM.
func (s *state) cas() []byte {
	all := append(slices.Clone(s.trusted), s.current.ca)
	if s.next != nil {
		all = append(all, s.next.ca)
	}
	return bundle(all...)
}

// certificateFor returns the certificate to serve under these names, or nil. The next one is served before its time if calls
// would fail with the current one.
func (s *state) certificateFor(hosts []string) *certificate {
	for _, c := range []*certificate{s.current, s.next} {
		if c.covers(hosts) {
			return c
		}
	}
	return nil
}

// writeTo keeps the other keys of the Secret.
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

// advance takes the next step of a renewal, if it is time for one. published says for how long all named objects have had
// the CAs of this state. served is the certificate of this replica, or nil.
func (s *state) advance(o *Options, now time.Time, published time.Duration, served *certificate) (err error) {
	switch newest := cmp.Or(s.next, s.current); {
	case s.current == nil && served.validAt(now):
		s.current = served // the Secret was deleted or damaged, which must not interrupt the webhooks
		s.next, err = issue(o.hosts(), now, o.Lifetime)
	case s.current == nil:
		s.current, err = issue(o.hosts(), now, o.Lifetime)
	case !newest.covers(o.hosts()):
		// During a rolling update, other replicas still need the old names.
		s.next, err = issue(slices.Concat(s.current.hosts(), newest.hosts(), o.hosts()), now, o.Lifetime)
	case s.next != nil:
		if published >= o.leadTime() {
			s.current, s.next = s.next, nil
		}
	case s.current.due(now, o.Lifetime):
		s.next, err = issue(o.hosts(), now, o.Lifetime)
	case published >= o.overlap():
		s.trusted = nil
	}
	return err
}
