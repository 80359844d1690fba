// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/conversion"
)

// The error for a missing certificate says how to get one. It suggests the flags of a generated
// project only for the default directory, because whoever sets CertDir expects a certificate there.
func TestAdviceForAMissingCertificate(t *testing.T) {
	const generalAdvice = "webhook server: there is no certificate; " +
		"set CertDir in webhook.Options to its directory " +
		"(in a cluster, cert-manager can create the certificate), " +
		"or use webhook.NewSelfSigned for development"
	t.Setenv("TMPDIR", t.TempDir())      // the default directory is under TMPDIR
	t.Setenv("ENABLE_WEBHOOKS", "false") // kubebuilder's convention must not disable the server

	tests := map[string]struct {
		certDir   string
		wantFlags bool
	}{
		"default directory":  {wantFlags: true},
		"explicit directory": {certDir: t.TempDir(), wantFlags: false},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			server := NewServer(Options{Host: "127.0.0.1", CertDir: tc.certDir})

			err := server.Start(t.Context())

			if !os.IsNotExist(err) {
				t.Fatalf("got %v, want an error for which os.IsNotExist is true", err)
			}
			expect.Contains(t, "advice", err.Error(), generalAdvice)
			expect.Contains(t, "name of the missing file", err.Error(), "tls.crt: ")
			_, projectAdvice, _ := strings.Cut(err.Error(), "in a project from wherry new")
			for _, flag := range []string{"--webhook-port=-1", "--webhook-manifests"} {
				expect.Equal(t, "the advice has "+flag, strings.Contains(projectAdvice, flag), tc.wantFlags)
			}
		})
	}
}

// Without its conversion webhook, a kind can lose fields. So a disabled server warns if it has one.
func TestDisabledServerWarnsAboutConversions(t *testing.T) {
	tests := map[string]struct{ hasConversion, wantWarning bool }{
		"with a conversion":    {hasConversion: true, wantWarning: true},
		"without a conversion": {hasConversion: false, wantWarning: false},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			var logged strings.Builder
			redirectLog(t, func(line string) { logged.WriteString(line) })
			server := NewServer(Options{Port: disabledPort})
			server.Register("/validate", http.NotFoundHandler())
			if tc.hasConversion {
				server.Register("/convert", conversion.NewWebhookHandler(nil, nil))
			}

			requireNoError(t, server.Start(t.Context()))

			warned := strings.Contains(logged.String(), "fields can be lost")
			expect.Equal(t, "warned", warned, tc.wantWarning)
		})
	}
}
