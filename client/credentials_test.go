// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/pki"
)

func configWithCertificate(t *testing.T, user string) rest.Config {
	t.Helper()
	validity := pki.Validity{Now: time.Now(), Lifetime: time.Hour}
	ca, err := pki.NewAuthority("ca", validity)
	noError(t, err)
	pair, err := pki.NewClient(user, nil, validity, ca)
	noError(t, err)
	key, err := pki.KeyPEM(pair.Key)
	noError(t, err)
	return rest.Config{CertData: pki.CertificatePEM(pair.Certificate), KeyData: key}
}

func tokenFile(t *testing.T, token string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "token")
	noError(t, os.WriteFile(file, []byte(token+"\n"), 0o600))
	return file
}

// opaqueTransport hides the transport that it wraps.
type opaqueTransport struct{ http.RoundTripper }

// New must not act as the HTTP client's user if the config visibly names another one. Any other
// pair of a config and an HTTP client keeps working.
func TestCredentialsWithAnHTTPClient(t *testing.T) {
	operator, tenant := rest.Config{BearerToken: "secret-operator"}, rest.Config{BearerToken: "secret-tenant"}
	file := tokenFile(t, "secret-rotated")
	inCluster := rest.Config{BearerToken: "secret-first", BearerTokenFile: file}
	password := rest.Config{Username: "operator", Password: "secret-password"}
	certificate := configWithCertificate(t, "operator")
	both := certificate
	both.BearerToken = "secret-tenant"
	hidden := both
	hidden.WrapTransport = func(rt http.RoundTripper) http.RoundTripper { return opaqueTransport{rt} }

	tests := map[string]struct {
		config, ofHTTPClient rest.Config
		wantError            bool
	}{
		"another token":                   {tenant, operator, true},
		"a token and a token file":        {tenant, inCluster, true},
		"another token file":              {rest.Config{BearerTokenFile: tokenFile(t, "secret-tenant")}, inCluster, true},
		"a token and a password":          {tenant, password, true},
		"another user with a password":    {rest.Config{Username: "tenant", Password: "secret-password"}, password, true},
		"a token and a certificate":       {tenant, certificate, true},
		"a token added to a certificate":  {both, certificate, true},
		"a certificate and a token":       {configWithCertificate(t, "tenant"), operator, true},
		"another user with a certificate": {configWithCertificate(t, "tenant"), certificate, true},

		"the same token":                  {operator, operator, false},
		"the same password":               {password, password, false},
		"the same file, read later":       {rest.Config{BearerToken: "secret-rotated", BearerTokenFile: file}, inCluster, false},
		"the file's first token":          {rest.Config{BearerToken: "secret-first"}, inCluster, false},
		"the file's current token":        {rest.Config{BearerToken: "secret-rotated"}, inCluster, false},
		"a renewed certificate":           {configWithCertificate(t, "operator"), certificate, false},
		"the same token and certificate":  {both, both, false},
		"a wrapper hides the certificate": {hidden, hidden, false},
		"only the config has any":         {tenant, rest.Config{}, false},
		"only the HTTP client has any":    {rest.Config{}, both, false},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			httpClient, err := rest.HTTPClientFor(&tc.ofHTTPClient)
			noError(t, err)
			tc.config.Host = "https://127.0.0.1"

			_, err = New(&tc.config, Options{HTTPClient: httpClient})

			if !tc.wantError {
				noError(t, err)
				return
			}
			expect.Contains(t, "error", fmt.Sprint(err), "different credentials")
			expect.Equal(t, "the error shows a secret", strings.Contains(fmt.Sprint(err), "secret"), false)
		})
	}
}
