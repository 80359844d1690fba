// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"os"
	"path/filepath"
	"sync/atomic"
)

// Path notices when the path of a data directory comes to lead to another directory, which the next
// start would use. A nil Path notices nothing.
type Path struct {
	absolute string
	dir      os.FileInfo
	replaced atomic.Bool
}

// PathOf remembers that a path leads to dir. The program may later change its working directory.
func PathOf(path string, dir os.FileInfo) *Path {
	// filepath.Abs may name another directory: it removes ".." without regard to symbolic links.
	p := &Path{absolute: path, dir: dir}
	if working, err := os.Getwd(); err == nil && !filepath.IsAbs(path) {
		p.absolute = working + string(filepath.Separator) + path
	}
	return p
}

// Check returns a *LostError if the path leads to another directory, or did so in an earlier call.
// A path that leads to no directory is no error: its own may have been renamed.
func (p *Path) Check() error {
	if p == nil {
		return nil
	}
	if now, err := os.Stat(p.absolute); err == nil && now.IsDir() && !os.SameFile(now, p.dir) {
		p.replaced.Store(true)
	}
	if p.replaced.Load() {
		return &LostError{Dir: p.absolute}
	}
	return nil
}
