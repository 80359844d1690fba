// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

// If the stamp covered the version of Go too, a clone and a project with different versions would
// take turns at compiling the API server.
func TestStampCoversOnlyTheSourceFiles(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, map[string]string{"main.go": "package main"})
	modified := time.Unix(1, 0)
	must(t, os.Chtimes(filepath.Join(dir, "main.go"), modified, modified))

	got, err := source{folder: dir}.stamp()
	must(t, err)

	const nameSizeAndTime = "main.go 12 1000000000\n"
	expect.Equal(t, "stamp", got, fmt.Sprintf("%x", sha256.Sum256([]byte(nameSizeAndTime))))
}
