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

// readSamplesTestSource is a test file for the generated project. For each sample, it prints "FILE:
// OBJECT NAME", or fails with the error of the project's readSample helper.
const readSamplesTestSource = `package e2e

import (
	"fmt"
	"os"
	"testing"

	corev1 "k8s.io/api/core/v1"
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
	fmt.Printf("namesake: %s\n", readSample(t, "cases/second", &corev1.ServiceAccount{}).Name)
}
`

// checkSamples checks that readSample finds the first Vault in a file with several documents, and
// explains why if it cannot. It is a subtest of TestAProjectsTests, on the project in dir.
func checkSamples(t *testing.T, dir string) {
	const (
		vault   = "apiVersion: storage.example.com/v1alpha1\nkind: Vault\nmetadata: {name: right}\n"
		account = "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: account}\n"
	)
	const notSplit = " has no object of the kind Vault. Save it as UTF-8, with a line --- between its objects"
	asciiToUTF16 := func(text string) string {
		const byteOrderMark = "\xff\xfe"
		return byteOrderMark + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
	}
	cases := []struct{ file, text, want string }{
		// In these files, readSample finds the Vault named "right".
		{file: "second", text: account + "---\n" + vault, want: "second: right\n"},
		{
			file: "first",
			text: vault + "---\nkind: Vault\nmetadata: {name: later}\n---\n[broken",
			want: "first: right\n",
		},
		{
			file: "comments",
			text: "# A sample\n---\n--- # its account\r\n" + account + "---\r\n" + vault,
			want: "comments: right\n",
		},
		{
			file: "kindless", // the separator and the kind are only the text of an annotation
			text: "metadata:\n  name: right\n  annotations:\n    text: |\n      ---\n      kind: Other\n",
			want: "kindless: right\n",
		},
		{
			file: "json",
			text: `{"kind": "Secret"}` + "\n---\n" + `{"kind": "Vault", "metadata": {"name": "right"}}`,
			want: "json: right\n",
		},
		{file: "crlf", text: strings.ReplaceAll(account+"---\n"+vault, "\n", "\r\n"), want: "crlf: right\n"},
		{file: "bom", text: "\ufeff" + vault, want: "bom: right\n"},
		{file: "bom-separator", text: "\ufeff---\n" + vault, want: "bom-separator: right\n"},

		// For these files, it reports an error.
		{file: "other", text: account, want: "config/samples/cases/other has no object of the kind Vault"},
		{file: "list", text: "kind: List\nitems: [{kind: Vault}]\n", want: "cases/list" + notSplit},
		{file: "joined", text: `{"kind": "Secret"}` + "\n" + `{"kind": "Vault"}`, want: "cases/joined" + notSplit},
		{file: "utf16", text: asciiToUTF16(account + "---\n" + vault), want: "cases/utf16" + notSplit},
		{file: "typo", text: vault + "spek: {}\n", want: "config/samples/cases/typo: error unmarshaling"},
		{file: "broken", text: "[broken\n---\n" + vault, want: "config/samples/cases/broken: error converting"},
		{
			file: "capital",
			text: vault + "spec: {Replicas: 2}\n",
			want: `cases/capital: error unmarshaling the object: strict decoding error: unknown field "spec.Replicas"`,
		},
		{file: "number", text: vault + "spec: {html: 404}\n", want: "cases/number: error unmarshaling"},
		{file: "twice", text: vault + "spec: {html: a, html: b}\n", want: "cases/twice: error unmarshaling"},
		{
			file: "version",
			text: strings.Replace(vault, "v1alpha1", "v1", 1),
			want: "cases/version has the apiVersion storage.example.com/v1, want storage.example.com/v1alpha1\n",
		},
		{
			file: "group",
			text: strings.Replace(vault, "storage.example.com", "storage", 1),
			want: "cases/group has the apiVersion storage/v1alpha1, want storage.example.com/v1alpha1\n",
		},
	}

	for _, sample := range cases {
		write(t, filepath.Join(dir, "config/samples/cases", sample.file), sample.text)
	}
	testFile := filepath.Join(dir, "test/e2e/read_test.go")
	write(t, testFile, readSamplesTestSource)
	defer func() { must(t, os.Remove(testFile)) }()

	// A CRD with the name of a built-in kind says nothing about the samples of that kind.
	namesake := filepath.Join(dir, "config/crd/bases/namesake.yaml")
	write(t, namesake, strings.Replace(keyCRD, "kind: Key", "kind: ServiceAccount", 1))
	defer func() { must(t, os.Remove(namesake)) }()

	cmd := exec.CommandContext(t.Context(), "go", "test", "-v", "-run", "^TestRead$", "./test/e2e")
	cmd.Dir = dir
	output, _ := cmd.CombinedOutput() // some cases must fail

	for _, sample := range cases {
		contains(t, string(output), sample.want)
	}
	// An unstructured object asks for no kind, so it gets the first document.
	contains(t, string(output), "unstructured: account\n")
	contains(t, string(output), "namesake: account\n")
}

// idToken is an unsigned JWT that expires in the year 2286, so no identity provider is asked.
const idToken = "e30.eyJleHAiOjk5OTk5OTk5OTl9.x"

// checkAuthProvider checks that the operator in dir supports a kubeconfig with the oidc provider:
// it must send the ID token. The server records the first request and stops the operator.
func checkAuthProvider(t *testing.T, dir string) {
	shell(t, dir, "go build -o bin/manager ./cmd")
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()

	var gotAuthorization atomic.Value
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		gotAuthorization.Store(r.Header.Get("Authorization"))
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

	cmd := exec.CommandContext(ctx, filepath.Join(dir, "bin/manager"),
		"--kubeconfig", config, "--health-probe-bind-address=0")
	output, _ := cmd.CombinedOutput() // its first request stops it

	if want := "Bearer " + idToken; gotAuthorization.Load() != want {
		t.Errorf("got the authorization %v, want %q:\n%s", gotAuthorization.Load(), want, output)
	}
}
