// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// A kubeconfig must work in the encodings that editors write, and a broken one must be an error.
func TestKubeconfigVariants(t *testing.T) {
	const plain = `current-context: prod
contexts: [{name: prod, context: {cluster: prod, user: me}}]
clusters: [{name: prod, cluster: {server: "https://127.0.0.1:1"}}]
users: [{name: me, user: {tokenFile: .token}}]
`

	// The relative path of the token refers to the kubeconfigs' directory.
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, ".token"), []byte("beside it"), 0o600); err != nil {
		t.Fatal(err)
	}
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(plain)
	if err != nil {
		t.Fatal(err)
	}
	connect := kubeconfigsIn(dir)

	for _, text := range []string{
		plain,
		utf16,
		"\uFEFF" + plain, // with a byte order mark
		strings.ReplaceAll(plain, "\n", "\r\n"),
		strings.ReplaceAll(plain, "\n", "\r"),
	} {
		config, err := connect([]byte(text))
		if err != nil || config.Host != "https://127.0.0.1:1" || config.BearerToken != "beside it" {
			t.Errorf("%q: got %v, %v", text, config, err)
		}
	}

	// None of these may fall back to another cluster.
	for _, text := range []string{
		"",
		utf16[2:], // without its byte order mark
		strings.Replace(plain, "server", "Server", 1), // the cluster has no address
		strings.Replace(plain, "prod", "Prod", 1),     // the current context does not exist
	} {
		if config, err := connect([]byte(text)); err == nil {
			t.Errorf("%q: got %v", text, config)
		}
	}
}

// With a QPS of zero, client-go would send a member only five requests a second.
func TestMembersHaveNoRateLimit(t *testing.T) {
	config, err := kubeconfigsIn(t.TempDir())([]byte(`current-context: prod
contexts: [{name: prod, context: {cluster: prod}}]
clusters: [{name: prod, cluster: {server: "https://127.0.0.1:1"}}]
`))
	if err != nil {
		t.Fatal(err)
	}

	if config.QPS >= 0 {
		t.Errorf("got the QPS %v, want a negative one", config.QPS)
	}
}
