// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package datadir

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func shell(t *testing.T, dir, script string) {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

func pathOf(t testing.TB, path string) *Path {
	t.Helper()
	dir, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return PathOf(path, dir)
}

// The data is in a/d, and link leads there.
func TestPathNoticesAnotherDirectory(t *testing.T) {
	for name, c := range map[string]struct {
		path, change string
		replaced     bool
	}{
		"nothing changes":              {"a/d", "touch a/d/file; chmod 700 a/d", false},
		"renamed":                      {"a/d", "mv a/d a/old", false},
		"renamed, and back":            {"a/d", "mv a/d a/old; mv a/old a/d", false},
		"parent renamed":               {"a/d", "mv a old", false},
		"moved, and linked":            {"a/d", "mv a/d moved; ln -s ../moved a/d", false},
		"renamed, and a file is there": {"a/d", "mv a/d a/old; touch a/d", false},
		"link removed":                 {"link", "rm link", false},
		"link made again":              {"link", "rm link; ln -s a/d link", false},
		"dots after a link":            {"link/../d", "mkdir d", false},

		"a backup is there":         {"a/d", "mv a/d a/old; mv backup/d a/d", true},
		"an empty one is there":     {"a/d/", "mv a/d a/old; mkdir a/d", true},
		"a link to another is here": {"a/d", "mv a/d a/old; ln -s ../backup/d a/d", true},
		"parent replaced":           {"a/d", "mv a old; mv backup a", true},
		"link changed":              {"link", "rm link; ln -s backup/d link", true},
		"target of the link":        {"link", "mv a/d a/old; mv backup/d a/d", true},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			shell(t, root, "mkdir -p a/d backup/d elsewhere/a/d elsewhere/link; ln -s a/d link")
			t.Chdir(root)
			paths := map[string]*Path{"relative": pathOf(t, c.path), "absolute": pathOf(t, root+"/"+c.path)}
			t.Chdir(filepath.Join(root, "elsewhere"))

			shell(t, root, c.change)

			for form, path := range paths {
				if err := path.Check(); (err != nil) != c.replaced {
					t.Errorf("%s path: got %v, want an error: %t", form, err, c.replaced)
				}
			}
		})
	}
}

// Writes were rejected meanwhile, and the server is about to stop.
func TestPathStaysReplaced(t *testing.T) {
	root := t.TempDir()
	shell(t, root, "mkdir d")
	path := pathOf(t, filepath.Join(root, "d"))

	for _, change := range []string{"mv d old; mkdir d", "rmdir d; mv old d"} {
		shell(t, root, change)
		if path.Check() == nil {
			t.Errorf("after %s: got no error, want one", change)
		}
	}
}
