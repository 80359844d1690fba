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

func runShell(t *testing.T, dir, script string) {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// trackPath returns a Path that remembers which directory path leads to now.
func trackPath(t testing.TB, path string) *Path {
	t.Helper()
	dir, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return PathOf(path, dir)
}

// Check fails only if the path has come to lead to a different directory. A path that leads to the
// same directory, or to none, is fine.
func TestPathNoticesAnotherDirectory(t *testing.T) {
	// The data directory is a/d, and "link" points to it.
	const setup = "mkdir -p a/d backup/d elsewhere/a/d elsewhere/link; ln -s a/d link"
	tests := map[string]struct {
		path    string
		change  string // a shell script
		wantErr bool
	}{
		"nothing changes":    {path: "a/d", change: "touch a/d/file; chmod 700 a/d"},
		"renamed":            {path: "a/d", change: "mv a/d a/old"},
		"renamed, and back":  {path: "a/d", change: "mv a/d a/old; mv a/old a/d"},
		"parent renamed":     {path: "a/d", change: "mv a old"},
		"moved, and linked":  {path: "a/d", change: "mv a/d moved; ln -s ../moved a/d"},
		"replaced by a file": {path: "a/d", change: "mv a/d a/old; touch a/d"},
		"link removed":       {path: "link", change: "rm link"},
		"link made again":    {path: "link", change: "rm link; ln -s a/d link"},
		"dots after a link":  {path: "link/../d", change: "mkdir d"}, // the path means a/d, not d

		"replaced by a backup": {path: "a/d", change: "mv a/d a/old; mv backup/d a/d", wantErr: true},
		"made again, empty":    {path: "a/d/", change: "mv a/d a/old; mkdir a/d", wantErr: true},
		"replaced by a link":   {path: "a/d", change: "mv a/d a/old; ln -s ../backup/d a/d", wantErr: true},
		"parent replaced":      {path: "a/d", change: "mv a old; mv backup a", wantErr: true},
		"link changed":         {path: "link", change: "rm link; ln -s backup/d link", wantErr: true},
		"link target replaced": {path: "link", change: "mv a/d a/old; mv backup/d a/d", wantErr: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			runShell(t, root, setup)
			t.Chdir(root)
			paths := map[string]*Path{
				"relative": trackPath(t, tc.path),
				"absolute": trackPath(t, root+"/"+tc.path),
			}
			// A relative path keeps its meaning, although the same names exist here too.
			t.Chdir(filepath.Join(root, "elsewhere"))

			runShell(t, root, tc.change)

			for form, path := range paths {
				if err := path.Check(); (err != nil) != tc.wantErr {
					t.Errorf("Check() of the %s path = %v, want an error: %t", form, err, tc.wantErr)
				}
			}
		})
	}
}

// Check keeps failing after the original directory is put back, because the server has already
// rejected writes and is about to stop.
func TestPathStaysReplaced(t *testing.T) {
	root := t.TempDir()
	runShell(t, root, "mkdir d")
	path := trackPath(t, filepath.Join(root, "d"))

	for _, change := range []string{"mv d old; mkdir d", "rmdir d; mv old d"} {
		runShell(t, root, change)
		if path.Check() == nil {
			t.Errorf("after %s: got no error, want one", change)
		}
	}
}
