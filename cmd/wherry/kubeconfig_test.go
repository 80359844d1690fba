// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
)

func TestMigrateStorageLogsInWithOIDC(t *testing.T) {
	var sent atomic.Value
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent.Store(r.Header.Get("Authorization"))
		http.NotFound(w, r)
	}))
	defer server.Close()

	// The token is valid until the year 2286, so the issuer is not asked.
	token := "e30." + base64.RawURLEncoding.EncodeToString([]byte(`{"exp": 9999999999}`)) + ".c2ln"
	file := filepath.Join(t.TempDir(), "kubeconfig")
	err := os.WriteFile(file, fmt.Appendf(nil, `
current-context: a
contexts: [{name: a, context: {cluster: a, user: a}}]
clusters: [{name: a, cluster: {server: %[1]q, insecure-skip-tls-verify: true}}]
users: [{name: a, user: {auth-provider: {name: oidc, config: {idp-issuer-url: %[1]q, client-id: a, id-token: %q}}}}]
`, server.URL, token), 0o600)
	if err != nil {
		t.Fatal(err)
	}

	root := rootCommand(t.Output())
	root.SetArgs([]string{"migrate-storage", "backups.example.com", "--kubeconfig", file})
	err = root.ExecuteContext(t.Context())
	if got, want := sent.Load(), "Bearer "+token; got != want {
		t.Errorf("the server got the authorization %v, want %s; the command's error: %v", got, want, err)
	}
}
