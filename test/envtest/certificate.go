// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	"crypto/ecdsa"
	"time"

	"github.com/wherry-dev/wherry/internal/pki"
)

// forTest returns a validity that is longer than any test.
func forTest() pki.Validity { return pki.Validity{Now: time.Now(), Lifetime: 7 * 24 * time.Hour} }

// authority signs certificates for a test. It is kept only in memory.
type authority struct {
	pair *pki.Pair
	key  *ecdsa.PrivateKey // of pair
}

func newAuthority() (*authority, error) {
	pair, err := pki.NewAuthority("envtest", forTest())
	if err != nil {
		return nil, err
	}
	return &authority{pair, pair.Key}, nil
}

// bundle returns the certificate that clients must trust, in PEM format.
func (a *authority) bundle() []byte { return pki.CertificatePEM(a.pair.Certificate) }

// serving returns a server certificate for these hosts and its key, in PEM format.
func (a *authority) serving(hosts ...string) (cert, key []byte, err error) {
	return pairPEM(pki.NewServer("envtest", hosts, forTest(), a.pair))
}

// client returns a client certificate for a user and its key, in PEM format.
func (a *authority) client(user User) (cert, key []byte, err error) {
	return pairPEM(pki.NewClient(user.Name, user.Groups, forTest(), a.pair))
}

func pairPEM(pair *pki.Pair, failed error) (cert, key []byte, err error) {
	if failed != nil {
		return nil, nil, failed
	}
	key, err = keyPEM(pair.Key)
	return pki.CertificatePEM(pair.Certificate), key, err
}

func keyPEM(key *ecdsa.PrivateKey) ([]byte, error) { return pki.KeyPEM(key) }
