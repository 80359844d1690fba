// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Options.Namespace defaults to the content of a file that Kubernetes mounts into each pod.
func TestNamespaceOfThePod(t *testing.T) {
	t.Run("outside a pod, the error says what to do", func(t *testing.T) {
		_, err := readNamespace(filepath.Join(t.TempDir(), "absent"))

		expect.ErrorIs(t, "readNamespace", err, fs.ErrNotExist)
		expect.Contains(t, "error", fmt.Sprint(err), "set Namespace")
	})

	t.Run("a line ending is trimmed", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "namespace")
		for _, content := range []string{"shop", "shop\n", "shop\r\n"} {
			requireNoError(t, os.WriteFile(file, []byte(content), 0o600))

			namespace, err := readNamespace(file)

			requireNoError(t, err)
			expect.Equal(t, fmt.Sprintf("namespace from %q", content), namespace, "shop")
		}
	})
}
