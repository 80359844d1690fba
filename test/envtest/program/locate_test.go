// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// locate finds the API server's source from the path that the compiler recorded for this package.
// With -trimpath that is only a module path, so locate must ask the go command for the directory.
// (test/release covers vendoring.)
func TestLocateWithTrimpath(t *testing.T) {
	// The project replaces this package's module with a local clone, whose path has a space.
	const modulePath = self
	projectDir := t.TempDir()
	cloneDir := filepath.Join(projectDir, "my wherry", "test")
	serverDir := filepath.Join(cloneDir, "apiserver")
	must(t, os.MkdirAll(serverDir, 0o700))
	write(t, serverDir, files("one")) // a small module that stands in for the server
	write(t, cloneDir, map[string]string{"go.mod": "module " + modulePath})
	write(t, projectDir, map[string]string{"go.mod": `module a
go 1.26
require ` + modulePath + ` v0.1.0
replace ` + modulePath + ` => "./my wherry/test"`})

	for _, tc := range []struct{ name, workDir, recordedModule string }{
		{name: "in the project", workDir: projectDir, recordedModule: modulePath + "@v0.1.0"},
		{name: "in the clone", workDir: cloneDir, recordedModule: modulePath},
	} {
		t.Chdir(tc.workDir)

		located := locate(t.Context(), tc.recordedModule+"/envtest/program/locate.go")

		expect.Equal(t, "source directory "+tc.name, located.folder, serverDir)
	}
}
