// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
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

// The advised commands must reach the sample, and no pods in the namespace that the user has chosen.
func TestAdviceSelectsTheNamespaceOfTheSample(t *testing.T) {
	const kubeconfig = "current-context: a\ncontexts: [{name: a, context: {namespace: %q}}]"
	tests := map[string]struct {
		namespace string
		wantFlags int
	}{
		"none":    {},
		"default": {namespace: "default"},
		"another": {namespace: "shop", wantFlags: 5},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "kubeconfig")
			if err := os.WriteFile(path, fmt.Appendf(nil, kubeconfig, tc.namespace), 0o600); err != nil {
				t.Fatal(err)
			}
			t.Setenv("KUBECONFIG", path)
			synctest.Test(t, func(t *testing.T) {
				advice := printed(t, configFor(t, newServer(), "--sample"))

				if got := strings.Count(advice, " -n default\n"); got != tc.wantFlags {
					t.Errorf("got %d commands with -n default, want %d:%s", got, tc.wantFlags, advice)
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
