// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"os"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/conversion"
)

func TestAdviceForAMissingCertificate(t *testing.T) {
	const released = "webhook server: there is no certificate; set CertDir in webhook.Options to its directory " +
		"(in a cluster, cert-manager can create the certificate), or use webhook.NewSelfSigned for development"
	t.Setenv("TMPDIR", t.TempDir())
	t.Setenv("ENABLE_WEBHOOKS", "false") // has no effect

	for name, c := range map[string]struct {
		certDir    string
		namesFlags bool
	}{
		"default directory":  {namesFlags: true},
		"explicit directory": {certDir: t.TempDir()},
	} {
		t.Run(name, func(t *testing.T) {
			err := NewServer(Options{Host: "127.0.0.1", CertDir: c.certDir}).Start(t.Context())
			if !os.IsNotExist(err) {
				t.Fatalf("got %v, want an error for which os.IsNotExist is true", err)
			}

			expect.Contains(t, "error", err.Error(), released)
			expect.Contains(t, "error", err.Error(), "tls.crt: ")
			_, forProjects, _ := strings.Cut(err.Error(), "in a project from wherry new")
			for _, flag := range []string{"--webhook-port=-1", "--webhook-manifests"} {
				expect.Equal(t, "advice for projects has "+flag, strings.Contains(forProjects, flag), c.namesFlags)
			}
		})
	}
}

func TestDisabledServerWarnsAboutConversions(t *testing.T) {
	original := log.Log
	defer func() { log.Log = original }()

	for name, converts := range map[string]bool{"with a conversion": true, "without a conversion": false} {
		var logged strings.Builder
		log.Log = funcr.New(func(_, line string) { logged.WriteString(line) }, funcr.Options{})
		s := NewServer(Options{Port: -1})
		s.Register("/validate", say("ok"))
		if converts {
			s.Register("/convert", conversion.NewWebhookHandler(nil, nil))
		}

		must(t, s.Start(t.Context()))

		expect.Equal(t, name+": warned", strings.Contains(logged.String(), "fields can be lost"), converts)
	}
}
