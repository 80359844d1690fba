// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"os"
	"path/filepath"
	"sync/atomic"
)

// A Path detects when the data directory is replaced by another at the same path, for example with
// mv. This matters because the running server would keep writing to the old directory, while the
// next start would use the new one. A nil *Path detects nothing.
type Path struct {
	absolute string
	dir      os.FileInfo // the directory that the path originally referred to
	replaced atomic.Bool
}

// PathOf records that path currently refers to dir. It makes the path absolute, because the program
// may later change its working directory.
func PathOf(path string, dir os.FileInfo) *Path {
	// Avoid filepath.Abs, which removes ".." without regard to symbolic links and so may yield a
	// different directory.
	p := &Path{absolute: path, dir: dir}
	if workDir, err := os.Getwd(); err == nil && !filepath.IsAbs(path) {
		p.absolute = workDir + string(filepath.Separator) + path
	}
	return p
}

// Check returns a *LostError if the path refers to a different directory, or did during an earlier
// call. A missing directory is not an error, because the original may merely have been renamed.
func (p *Path) Check() error {
	if p == nil {
		return nil
	}

	if info, err := os.Stat(p.absolute); err == nil && info.IsDir() && !os.SameFile(info, p.dir) {
		p.replaced.Store(true)
	}
	if p.replaced.Load() {
		return &LostError{Dir: p.absolute}
	}
	return nil
}
