// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto/tls"
	"crypto/x509"
	"flag"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
)

// The advice suggests deleting pods, so it must select the cluster that the operator uses.
func TestAdviceExportsTheKubeconfigInUse(t *testing.T) {
	tests := map[string]struct{ flag, variable, want string }{
		"flag wins":     {flag: "/trial", variable: "/production", want: "/trial"},
		"only flag":     {flag: "/trial", want: "/trial"},
		"only variable": {variable: "/trial", want: "/trial"},
		"neither":       {},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Setenv("KUBECONFIG", tc.variable)
			synctest.Test(t, func(t *testing.T) {
				cfg := configFor(t, newServer(), "--sample")
				setKubeconfigFlag(t, tc.flag)
				defer setKubeconfigFlag(t, "")

				got := printed(t, cfg)

				if want := "export KUBECONFIG=" + tc.want + "\n"; !strings.Contains(got, want) {
					t.Errorf("got %q, want it to contain %q", got, want)
				}
			})
		})
	}
}

func setKubeconfigFlag(t *testing.T, path string) {
	if err := flag.Set("kubeconfig", path); err != nil {
		t.Fatal(err)
	}
}

// A server that has shown a certificate is running, so the advice to start it would mislead.
func TestUntrustedServerIsNotCalledUnreachable(t *testing.T) {
	const host = "https://127.0.0.1:6443"
	err := &url.Error{Op: "Get", URL: host, Err: &tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}}

	got := adviseIfUnreachable(host, err)

	if got.Error() != err.Error() {
		t.Errorf("got %q, want %q", got, err)
	}
}
