// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package pki

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

var valid = Validity{Now: time.Unix(1_700_000_000, 0), Lifetime: 24 * time.Hour}

func TestCertificateIsValidOnlyForItsUsageAndTime(t *testing.T) {
	ca := must(NewAuthority("ca", valid))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(CertificatePEM(ca.Certificate))
	pairs := map[x509.ExtKeyUsage]*Pair{
		x509.ExtKeyUsageServerAuth: must(NewServer("server", nil, valid, ca)),
		x509.ExtKeyUsageClientAuth: must(NewClient("user", nil, valid, ca)),
	}
	for own, pair := range pairs {
		for usage := range pairs {
			for age, inTime := range map[time.Duration]bool{-time.Hour - 1: false, -time.Hour: true, 24 * time.Hour: true, 24*time.Hour + 1: false} {
				options := x509.VerifyOptions{Roots: roots, CurrentTime: valid.Now.Add(age), KeyUsages: []x509.ExtKeyUsage{usage}}
				if _, err := pair.Certificate.Verify(options); (err == nil) != (inTime && usage == own) {
					t.Errorf("%s for %v after %v: %v", pair.Certificate.Subject, usage, age, err)
				}
			}
		}
	}
}

func TestCertificateHasItsNames(t *testing.T) {
	for want, pair := range map[string]*Pair{
		"CN=server [a b] [127.0.0.1 ::1]": must(NewServer("server", []string{"a", "127.0.0.1", "", "b", "::1"}, valid, nil)),
		"CN=user,O=a+O=b [] []":           must(NewClient("user", []string{"a", "b"}, valid, nil)),
	} {
		loaded := must(tls.X509KeyPair(CertificatePEM(pair.Certificate), must(KeyPEM(pair.Key)))).Leaf
		if got := fmt.Sprint(loaded.Subject, loaded.DNSNames, loaded.IPAddresses); got != want || loaded.IsCA || !loaded.Equal(pair.TLS().Leaf) {
			t.Errorf("got %s, want %s in a leaf", got, want)
		}
	}
	_, err := NewServer("server", []string{"bücher"}, valid, nil)
	if err == nil || !strings.Contains(err.Error(), "bücher") {
		t.Errorf("got %v for a name that is not ASCII", err)
	}
}
