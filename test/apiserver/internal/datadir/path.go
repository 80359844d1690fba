// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"os"
	"path/filepath"
	"sync/atomic"
)

// A Path detects that the data directory has been replaced by another one at the same path, for
// example with mv. The running server would keep writing to the old directory, but the next start
// would use the new one. A nil *Path detects nothing.
type Path struct {
	absolute string
	dir      os.FileInfo // the directory that the path originally referred to
	replaced atomic.Bool
}

// PathOf records that path currently refers to dir. It makes the path absolute, because the program
// may later change its working directory.
func PathOf(path string, dir os.FileInfo) *Path {
	// Avoid filepath.Abs. It removes ".." without regard to symbolic links, so its result may refer
	// to a different directory.
	p := &Path{absolute: path, dir: dir}
	if workDir, err := os.Getwd(); err == nil && !filepath.IsAbs(path) {
		p.absolute = workDir + string(filepath.Separator) + path
	}
	return p
}

// Check returns a *LostError if the path refers to a different directory now, or did so in an
// earlier call. It is not an error if there is no directory at the path, because the original may
// only have been renamed.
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
