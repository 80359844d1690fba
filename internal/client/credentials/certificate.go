// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package credentials

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"os"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/cert"
)

// subjectOfConfig returns the subject of the client certificate in config, if it has a valid one.
func subjectOfConfig(config *rest.Config) (subject string, found bool) {
	text := config.CertData
	if len(text) == 0 {
		text, _ = os.ReadFile(config.CertFile) // an unreadable file shows no identity
	}

	chain, err := cert.ParseCertsPEM(text)
	if err != nil {
		return "", false
	}
	return string(chain[0].RawSubject), true
}

// A certificateSource is the GetClientCertificate of a tls.Config. Calling it may run a credential
// plugin.
type certificateSource func(*tls.CertificateRequestInfo) (*tls.Certificate, error)

// certificateSourceOf returns nil if rt has no client certificate, or if a wrapper hides it.
func certificateSourceOf(rt http.RoundTripper) certificateSource {
	config, err := utilnet.TLSClientConfig(rt)
	if err != nil || config == nil {
		return nil
	}
	return config.GetClientCertificate
}

// subject returns the subject of the current certificate, which is empty if a plugin supplies a
// token instead.
func (get certificateSource) subject() (subject string, isKnown bool) {
	current, err := get(&tls.CertificateRequestInfo{})
	if err != nil {
		return "", false
	}
	if current == nil || len(current.Certificate) == 0 {
		return "", true
	}

	leaf, err := x509.ParseCertificate(current.Certificate[0])
	if err != nil {
		return "", false
	}
	return string(leaf.RawSubject), true
}
