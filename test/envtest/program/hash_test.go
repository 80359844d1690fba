// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// identify returns what selects a binary to download, and what keeps one up to date.
func identify(t *testing.T, s source) (id, stamp string) {
	t.Helper()
	id, err := s.id()
	must(t, err)
	stamp, err = s.stamp()
	must(t, err)
	return id, stamp
}

func TestWhichFilesChangeTheHash(t *testing.T) {
	for name, want := range map[string]bool{
		"main.go": true, "go.mod": true, "LDFLAGS": true, "default.pgo": true,
		"server/a_darwin.go": true, "server/a.s": true, "server/embedded.yaml": true, "server/bin/a.go": true,

		"README.md": false, "server/DESIGN.md": false, "LICENSE": false, "go.sum": false,
		".DS_Store": false, "server/.DS_Store": false, "._main.go": false, ".idea/a.xml": false, "main.go~": false,
		"x_test.go": false, "server/testdata/a.go": false, "bin/apiserver": false, "server.test": false, "cpu.prof": false,
	} {
		s := tree(t, "one")
		oldID, oldStamp := identify(t, s)
		must(t, os.MkdirAll(filepath.Join(s.folder, filepath.Dir(name)), 0o700))
		write(t, s.folder, map[string]string{name: "changed"})

		id, stamp := identify(t, s)
		if got := id != oldID; got != want {
			t.Errorf("%s changes the hash: got %t, want %t", name, got, want)
		}
		if got := stamp != oldStamp; got != want {
			t.Errorf("%s outdates the binary: got %t, want %t", name, got, want)
		}
	}
}

func TestLineEndingsDoNotChangeTheHash(t *testing.T) {
	s := tree(t, "one")
	want, _ := identify(t, s)
	for name, text := range files("one") {
		write(t, s.folder, map[string]string{name: strings.ReplaceAll(text, "\n", "\r\n")})
	}

	if got, _ := identify(t, s); got != want {
		t.Errorf("with CRLF, got %s, want %s", got, want)
	}
}

// The hash covers one directory, so the server must take no code from the rest of the repository.
func TestServerReplacesNoModuleWithADirectory(t *testing.T) {
	mod, err := os.ReadFile("../../apiserver/go.mod")
	must(t, err)
	if line := regexp.MustCompile(`.*=> "?[./].*`).Find(mod); line != nil {
		t.Errorf("test/apiserver/go.mod has %q, which sourceID does not cover", line)
	}
}
