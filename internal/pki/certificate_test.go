// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package pki

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// oneDay is the validity of all certificates here. Its start is arbitrary.
var oneDay = Validity{Now: time.Unix(1_700_000_000, 0), Lifetime: 24 * time.Hour}

// A certificate is backdated by an hour, to allow for clock skew, and ends with its lifetime. A
// server's certificate never authenticates a client, nor the other way around.
func TestCertificateIsValidOnlyForItsUsageAndTime(t *testing.T) {
	const serverAuth, clientAuth = x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth
	ca := must(NewAuthority("ca", oneDay))
	server := must(NewServer("server", nil, oneDay, ca))
	client := must(NewClient("user", nil, oneDay, ca))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(CertificatePEM(ca.Certificate))

	tests := map[string]struct {
		age       time.Duration
		wantValid bool
	}{
		"too early":    {age: -time.Hour - time.Nanosecond, wantValid: false},
		"first moment": {age: -time.Hour, wantValid: true},
		"last moment":  {age: 24 * time.Hour, wantValid: true},
		"expired":      {age: 24*time.Hour + time.Nanosecond, wantValid: false},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			isValid := func(pair *Pair, usage x509.ExtKeyUsage) bool {
				_, err := pair.Certificate.Verify(x509.VerifyOptions{
					Roots:       roots,
					CurrentTime: oneDay.Now.Add(tc.age),
					KeyUsages:   []x509.ExtKeyUsage{usage},
				})
				t.Logf("Verify of %s for %v: %v", pair.Certificate.Subject, usage, err)
				return err == nil
			}

			expect.Equal(t, "server is valid as a server", isValid(server, serverAuth), tc.wantValid)
			expect.Equal(t, "client is valid as a client", isValid(client, clientAuth), tc.wantValid)
			expect.Equal(t, "server is valid as a client", isValid(server, clientAuth), false)
			expect.Equal(t, "client is valid as a server", isValid(client, serverAuth), false)
		})
	}
}

// The names are checked after a round trip through PEM, which also shows that the key matches.
func TestCertificateHasItsNames(t *testing.T) {
	tests := map[string]struct {
		pair         *Pair
		wantSubject  string
		wantDNSNames []string
		wantIPs      string
	}{
		"a server's hosts become DNS names or IP addresses, unless empty": {
			pair:         must(NewServer("server", []string{"a", "127.0.0.1", "", "b", "::1"}, oneDay, nil)),
			wantSubject:  "CN=server",
			wantDNSNames: []string{"a", "b"},
			wantIPs:      "[127.0.0.1 ::1]",
		},
		"a client's groups become organizations": {
			pair:        must(NewClient("user", []string{"a", "b"}, oneDay, nil)),
			wantSubject: "CN=user,O=a+O=b",
			wantIPs:     "[]",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			certPEM, keyPEM := CertificatePEM(tc.pair.Certificate), must(KeyPEM(tc.pair.Key))
			loaded := must(tls.X509KeyPair(certPEM, keyPEM)).Leaf

			expect.Equal(t, "subject", loaded.Subject.String(), tc.wantSubject)
			expect.Equal(t, "DNS names", loaded.DNSNames, tc.wantDNSNames)
			expect.Equal(t, "IP addresses", fmt.Sprint(loaded.IPAddresses), tc.wantIPs)
			expect.Equal(t, "IsCA", loaded.IsCA, false)
			expect.Equal(t, "Pair.TLS has the same leaf", loaded.Equal(tc.pair.TLS().Leaf), true)
		})
	}

	t.Run("a host that is not ASCII is rejected", func(t *testing.T) {
		_, err := NewServer("server", []string{"bücher"}, oneDay, nil)

		expect.Contains(t, "error", fmt.Sprint(err), "bücher")
	})
}
