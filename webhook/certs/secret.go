// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"crypto/x509"
	"errors"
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

var errForeignSecret = errors.New("it holds a certificate that this program did not create: delete it, or name another Secret")

// state is what the Secret holds.
type state struct {
	current *certificate // is served
	next    *certificate // will be served once its CA is known everywhere; usually nil
	trusted []*x509.Certificate
}

func stateOf(secret *corev1.Secret) (state, error) {
	data := secret.Data
	if !metav1.HasAnnotation(secret.ObjectMeta, ownedMark) && len(data[corev1.TLSCertKey])+len(data[corev1.TLSPrivateKeyKey])+len(data[trustedKey]) > 0 {
		return state{}, errForeignSecret
	}
	return state{
		current: parse(data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey]),
		next:    parse(data[nextChainKey], data[nextKeyKey]),
		trusted: validIn(data[trustedKey]),
	}, nil
}

// writeTo keeps the other keys of the Secret.
func (s *state) writeTo(secret *corev1.Secret) {
	metav1.SetMetaDataAnnotation(&secret.ObjectMeta, ownedMark, "true")
	if secret.Data == nil {
		secret.Data = map[string][]byte{}
	}
	data, trusted := secret.Data, append(s.trusted, s.current.ca)
	data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey] = s.current.chainPEM, s.current.keyPEM
	delete(data, nextChainKey)
	delete(data, nextKeyKey)
	if s.next != nil {
		data[nextChainKey], data[nextKeyKey], trusted = s.next.chainPEM, s.next.keyPEM, append(trusted, s.next.ca)
	}
	data[trustedKey] = bundle(trusted...)
}

// advance takes the next step of a renewal, if it is time for one. published says for how long all named objects have had
// the CAs of this state. served is the certificate of this replica, or nil.
func (s *state) advance(o *Options, published time.Duration, served *certificate) (err error) {
	switch {
	case s.current == nil && served != nil && time.Now().Before(served.Leaf.NotAfter):
		s.current = served // the Secret was deleted or damaged, which must not interrupt the webhooks
		s.next, err = issue(o.hosts(), o.Lifetime)
	case s.current == nil:
		s.current, err = issue(o.hosts(), o.Lifetime)
	case s.next != nil:
		if published >= o.leadTime() {
			s.current, s.next = s.next, nil
		}
	case !s.current.covers(o.hosts()):
		// During a rolling update, other replicas still need the old names.
		s.next, err = issue(append(s.current.hosts(), o.hosts()...), o.Lifetime)
	case s.current.due():
		s.next, err = issue(o.hosts(), o.Lifetime)
	case published >= o.overlap():
		s.trusted = nil
	}
	return err
}
