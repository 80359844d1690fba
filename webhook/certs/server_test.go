// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook"
)

// failBeforeListening returns options with which Start obtains a certificate from the fixture's
// fake API server, and then fails for a missing file. That way, a test needs no port.
func failBeforeListening(t *testing.T) webhook.Options {
	return webhook.Options{CertDir: t.TempDir(), ClientCAName: "absent.crt"}
}

// While Start runs, the server restores a cleared caBundle, and rejects a second Start.
func TestRunningServerKeepsItsCertificateTrusted(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		var server webhook.Server
		var tlsConfig *tls.Config
		opts := failBeforeListening(t)
		// Start calls this option, which lets the test act while the server is running.
		opts.TLSOpts = append(opts.TLSOpts, func(config *tls.Config) {
			tlsConfig = config
			ready := server.(*renewingServer).WaitForConversions(t.Context())
			expect.Equal(t, "WaitForConversions", ready, true)

			err := server.Start(t.Context())
			expect.Contains(t, "error of a second Start", fmt.Sprint(err), "while the server is running")

			f.setCABundle(nil)
			synctest.Wait()
		})
		server, err := NewServer(f.server.Config(), opts, baseOptions)
		requireNoError(t, err)

		err = server.Start(t.Context())

		requireMissingFileError(t, err)
		served, err := tlsConfig.GetCertificate(nil)
		requireNoError(t, err)
		requireNoError(t, verifyCert(&certificate{Certificate: *served}, f.caBundle()))
	})
}

// Each Start publishes the CA. Between two starts, WaitForConversions blocks again, so that the
// next manager waits for the CA too.
func TestServerIsStartedAgain(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		server, err := NewServer(f.server.Config(), failBeforeListening(t), baseOptions)
		requireNoError(t, err)

		for _, run := range []string{"first run", "second run"} {
			f.setCABundle(nil)

			err := server.Start(t.Context())

			requireMissingFileError(t, err)
			expect.Equal(t, run+": the CA is published", len(f.caBundle()) > 0, true)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			ready := server.(*renewingServer).WaitForConversions(ctx)
			cancel()
			expect.Equal(t, run+": WaitForConversions afterwards", ready, false)
		}
	})
}

func requireMissingFileError(t *testing.T, err error) {
	t.Helper()
	if !os.IsNotExist(err) {
		t.Fatalf("got error %v, want one for the missing client CA file", err)
	}
}

func TestOnlyADisabledServerNeedsNoValidConfig(t *testing.T) {
	const disabledPort = -1
	badConfigs := map[string]*rest.Config{"nil config": nil, "invalid host": {Host: "127.0.0.1:port"}}
	for name, config := range badConfigs {
		_, disabledErr := NewServer(config, webhook.Options{Port: disabledPort}, baseOptions)
		_, enabledErr := NewServer(config, webhook.Options{}, baseOptions)

		expect.ErrorIs(t, name+": disabled server", disabledErr, nil)
		expect.Equal(t, name+": enabled server fails", enabledErr != nil, true)
	}
}

// NewServer rejects invalid options, and says what to set or quotes the bad value.
func TestBadOptions(t *testing.T) {
	tests := map[string]struct {
		change  func(*Options)
		wantErr string
	}{
		"no Secret":      {change: func(o *Options) { o.Secret = "" }, wantErr: "set Secret"},
		"no Service":     {change: func(o *Options) { o.Service = "" }, wantErr: "set Service"},
		"unit forgotten": {change: func(o *Options) { o.Lifetime = 365 }, wantErr: "at least 30s"},
		"host with port": {change: func(o *Options) { o.Hosts = []string{"host:443"} }, wantErr: `"host:443"`},
		"empty CRD name": {change: func(o *Options) { o.CustomResourceDefinitions = []string{""} }, wantErr: `""`},
	}
	for name, tc := range tests {
		opts := baseOptions
		tc.change(&opts)

		_, err := NewServer(servertest.New().Config(), webhook.Options{}, opts)

		expect.Contains(t, name, fmt.Sprint(err), tc.wantErr)
	}
}
