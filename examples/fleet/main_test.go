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

func TestKubeconfigVariants(t *testing.T) {
	const plain = `current-context: prod
contexts: [{name: prod, context: {cluster: prod, user: me}}]
clusters: [{name: prod, cluster: {server: "https://127.0.0.1:1"}}]
users: [{name: me, user: {tokenFile: .token}}]
`
	folder := t.TempDir()
	if err := os.WriteFile(filepath.Join(folder, ".token"), []byte("beside it"), 0o600); err != nil {
		t.Fatal(err)
	}
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(plain)
	if err != nil {
		t.Fatal(err)
	}
	connect := kubeconfigsIn(folder)
	for _, text := range []string{plain, wide, "\uFEFF" + plain, strings.ReplaceAll(plain, "\n", "\r\n"), strings.ReplaceAll(plain, "\n", "\r")} {
		if config, err := connect([]byte(text)); err != nil || config.Host != "https://127.0.0.1:1" || config.BearerToken != "beside it" {
			t.Errorf("%q: got %v, %v", text, config, err)
		}
	}
	// None of these may fall back to another cluster.
	for _, text := range []string{"", wide[2:], strings.Replace(plain, "server", "Server", 1), strings.Replace(plain, "prod", "Prod", 1)} {
		if config, err := connect([]byte(text)); err == nil {
			t.Errorf("%q: got %v", text, config)
		}
	}
}
