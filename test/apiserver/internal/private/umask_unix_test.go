// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package private_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/test/apiserver/internal/private"
)

// Dir removes the group's write permission, which some umasks grant by default. It rejects, and
// leaves unchanged, a directory that everyone can write to or that has another user's file.
func TestDirThatOthersCanWriteTo(t *testing.T) {
	tests := map[string]struct {
		mode       fs.FileMode
		otherOwner bool // another user owns a file in the directory
		wantMode   fs.FileMode
		wantErr    bool
	}{
		"umask 022":            {mode: 0o755, wantMode: 0o755},
		"umask 002":            {mode: 0o775, wantMode: 0o755},
		"umask 007":            {mode: 0o770, wantMode: 0o750},
		"open to all":          {mode: 0o777, wantMode: 0o777, wantErr: true},
		"file of another user": {mode: 0o775, otherOwner: true, wantMode: 0o775, wantErr: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			file := filepath.Join(dir, "notes")
			if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Chmod(dir, tc.mode)); err != nil {
				t.Fatal(err)
			}
			if tc.otherOwner {
				if err := os.Chown(file, os.Geteuid()+1, -1); err != nil {
					t.Skipf("only root can change the owner of a file: %v", err)
				}
			}

			err := private.Dir(dir)

			if (err != nil) != tc.wantErr {
				t.Errorf("Dir() = %v, want an error: %t", err, tc.wantErr)
			}
			info, err := os.Stat(dir)
			if err != nil {
				t.Fatal(err)
			}
			if got := info.Mode().Perm(); got != tc.wantMode {
				t.Errorf("mode = %04o, want %04o", got, tc.wantMode)
			}
		})
	}
}
