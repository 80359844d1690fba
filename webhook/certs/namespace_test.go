// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNamespaceOfThePod(t *testing.T) {
	file := filepath.Join(t.TempDir(), "namespace")
	_, err := readNamespace(file)
	if !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), "set Namespace") {
		t.Errorf("outside a pod: got %v, want the cause and the remedy", err)
	}
	for _, content := range []string{"shop", "shop\n", "shop\r\n"} {
		err := os.WriteFile(file, []byte(content), 0o600)
		if err != nil {
			t.Fatal(err)
		}
		got, err := readNamespace(file)
		if got != "shop" || err != nil {
			t.Errorf("%q: got %q and %v, want shop", content, got, err)
		}
	}
}
