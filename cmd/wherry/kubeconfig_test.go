// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
)

// A kubeconfig with the oidc auth provider works only if the command links client-go's plugin for it.
func TestMigrateStorageLogsInWithOIDC(t *testing.T) {
	var authorization atomic.Value
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		authorization.Store(r.Header.Get("Authorization"))
		http.NotFound(w, r)
	}))
	defer server.Close()

	// This JWT is valid until the year 2286, so the plugin does not ask the issuer for a new one.
	encode := func(part string) string { return base64.RawURLEncoding.EncodeToString([]byte(part)) }
	token := encode("{}") + "." + encode(`{"exp": 9999999999}`) + "." + encode("sig")
	kubeconfig := `
current-context: test
contexts:
- name: test
  context: {cluster: test, user: test}
clusters:
- name: test
  cluster: {server: "` + server.URL + `", insecure-skip-tls-verify: true}
users:
- name: test
  user:
    auth-provider:
      name: oidc
      config: {idp-issuer-url: "` + server.URL + `", client-id: test, id-token: "` + token + `"}
`
	path := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(path, []byte(kubeconfig), 0o600); err != nil {
		t.Fatal(err)
	}

	// The command fails on the server's 404. Only its request matters here.
	_, err := runWherry(t, "migrate-storage", "backups.example.com", "--kubeconfig", path)

	if got, want := authorization.Load(), "Bearer "+token; got != want {
		t.Errorf("Authorization = %v, want %s (the command returned: %v)", got, want, err)
	}
}
