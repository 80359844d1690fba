// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// hashAndStamp returns the two fingerprints of the API server's source. The hash selects a prebuilt
// binary to download, and the stamp tells whether a local binary is out of date.
func hashAndStamp(t *testing.T, clone source) (hash, stamp string) {
	t.Helper()
	hash, err := clone.id()
	must(t, err)
	stamp, err = clone.stamp()
	must(t, err)
	return hash, stamp
}

// Only files that can affect the binary change the fingerprints. Others must not cause a rebuild.
func TestWhichFilesChangeTheHash(t *testing.T) {
	buildInputs := []string{
		"main.go", "go.mod", "LDFLAGS", "default.pgo",
		"server/a_darwin.go", "server/a.s", "server/embedded.yaml",
		"server/bin/a.go", // Only the top-level bin holds build output.
	}
	otherFiles := []string{
		"README.md", "server/DESIGN.md", "LICENSE", "go.sum",
		".DS_Store", "server/.DS_Store", "._main.go", ".idea/a.xml", "main.go~",
		"x_test.go", "server/testdata/a.go", "bin/apiserver", "server.test", "cpu.prof",
	}
	for _, name := range slices.Concat(buildInputs, otherFiles) {
		clone := tree(t, "one") // a small module that stands in for the API server
		oldHash, oldStamp := hashAndStamp(t, clone)

		must(t, os.MkdirAll(filepath.Join(clone.folder, filepath.Dir(name)), 0o700))
		write(t, clone.folder, map[string]string{name: "changed"})

		hash, stamp := hashAndStamp(t, clone)
		wantChange := slices.Contains(buildInputs, name)
		expect.Equal(t, name+" changes the hash", hash != oldHash, wantChange)
		expect.Equal(t, name+" changes the stamp", stamp != oldStamp, wantChange)
	}
}

// Git may check files out with CRLF on Windows, where the released binary must still be found.
func TestLineEndingsDoNotChangeTheHash(t *testing.T) {
	clone := tree(t, "one")
	want, _ := hashAndStamp(t, clone)

	for name, text := range files("one") {
		write(t, clone.folder, map[string]string{name: strings.ReplaceAll(text, "\n", "\r\n")})
	}

	got, _ := hashAndStamp(t, clone)
	expect.Equal(t, "hash with CRLF", got, want)
}

// The hash covers one directory, so the server must take no code from the rest of the repository.
func TestServerReplacesNoModuleWithADirectory(t *testing.T) {
	mod, err := os.ReadFile("../../apiserver/go.mod")
	must(t, err)

	replacedByDirectory := regexp.MustCompile(`.*=> "?[./].*`)
	if line := replacedByDirectory.Find(mod); line != nil {
		t.Errorf("test/apiserver/go.mod has %q, which sourceID does not cover", line)
	}
}
