// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// readsSamples is a test for the project, which prints what readSample makes of each file.
const readsSamples = `package e2e

import (
	"fmt"
	"os"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/vault/api/v1alpha1"
)

func TestRead(t *testing.T) {
	files, err := os.ReadDir("../../config/samples/cases")
	must(t, err)
	for _, file := range files {
		t.Run(file.Name(), func(t *testing.T) {
			fmt.Printf("%s: %s\n", file.Name(), readSample(t, "cases/"+file.Name(), &v1alpha1.Vault{}).Name)
		})
	}
	fmt.Printf("unstructured: %s\n", readSample(t, "cases/second", &unstructured.Unstructured{}).GetName())
}
`

// checkSamples gives readSample files as people have them.
func checkSamples(t *testing.T, dir string) {
	const (
		vault   = "apiVersion: storage.example.com/v1alpha1\nkind: Vault\nmetadata: {name: right}\n"
		account = "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: account}\n"
	)
	const notSplit = " has no object of the kind Vault. Save it as UTF-8, with a line --- between its objects"
	cases := []struct{ file, text, want string }{
		{"second", account + "---\n" + vault, "second: right\n"},
		{"first", vault + "---\nkind: Vault\nmetadata: {name: later}\n---\n[broken", "first: right\n"},
		{"comments", "# A sample\n---\n--- # its account\r\n" + account + "---\r\n" + vault, "comments: right\n"},
		{"kindless", "metadata:\n  name: right\n  annotations:\n    text: |\n      ---\n      kind: Other\n", "kindless: right\n"},
		{"other", account, "config/samples/cases/other has no object of the kind Vault"},
		{"list", "kind: List\nitems: [{kind: Vault}]\n", "cases/list" + notSplit},
		{"joined", `{"kind": "Secret"}` + "\n" + `{"kind": "Vault"}`, "cases/joined" + notSplit},
		{"utf16", "\xff\xfe" + strings.Join(strings.Split(account+"---\n"+vault, ""), "\x00") + "\x00", "cases/utf16" + notSplit},
		{"json", `{"kind": "Secret"}` + "\n---\n" + `{"kind": "Vault", "metadata": {"name": "right"}}`, "json: right\n"},
		{"typo", vault + "spek: {}\n", "config/samples/cases/typo: error unmarshaling"},
		{"broken", "[broken\n---\n" + vault, "config/samples/cases/broken: error converting"},
	}
	for _, c := range cases {
		write(t, filepath.Join(dir, "config/samples/cases", c.file), c.text)
	}
	test := filepath.Join(dir, "test/e2e/read_test.go")
	write(t, test, readsSamples)
	defer func() { must(t, os.Remove(test)) }()

	cmd := exec.CommandContext(t.Context(), "go", "test", "-v", "-run", "^TestRead$", "./test/e2e")
	cmd.Dir = dir
	said, _ := cmd.CombinedOutput() // some cases must fail
	for _, c := range cases {
		contains(t, string(said), c.want)
	}
	contains(t, string(said), "unstructured: account\n")
}

// idToken is an unsigned JWT that expires in the year 2286, so no identity provider is asked.
const idToken = "e30.eyJleHAiOjk5OTk5OTk5OTl9.x"

// checkAuthProvider starts the operator with the oidc provider, against a server that rejects all.
func checkAuthProvider(t *testing.T, dir string) {
	shell(t, dir, "go build -o bin/manager ./cmd")
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()

	var got atomic.Value
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got.Store(r.Header.Get("Authorization"))
		w.WriteHeader(http.StatusForbidden)
		stop()
	}))
	defer server.Close()

	config := filepath.Join(t.TempDir(), "kubeconfig")
	write(t, config, fmt.Sprintf(`current-context: c
contexts: [{name: c, context: {cluster: c, user: c}}]
clusters: [{name: c, cluster: {server: %q, insecure-skip-tls-verify: true}}]
users: [{name: c, user: {auth-provider: {name: oidc, config: {idp-issuer-url: %[1]q, client-id: c, id-token: %q}}}}]
`, server.URL, idToken))

	cmd := exec.CommandContext(ctx, filepath.Join(dir, "bin/manager"), "--kubeconfig", config, "--health-probe-bind-address=0")
	said, _ := cmd.CombinedOutput() // its first request stops it
	if want := "Bearer " + idToken; got.Load() != want {
		t.Errorf("the server got the authorization %v, want %q; the operator said:\n%s", got.Load(), want, said)
	}
}
