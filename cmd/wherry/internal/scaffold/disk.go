// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

const (
	// generatedPrefix begins the names of the Go files that controller-gen writes.
	generatedPrefix = "zz_generated"
	// generateTimeout includes downloading and compiling controller-gen.
	generateTimeout = 15 * time.Minute
)

func (p *project) changedFiles() (names []string, err error) {
	err = p.changed.Walk(".", func(name string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			names = append(names, name)
		}
		return err
	})
	return names, err
}

// flush writes the changes to the project's folder.
func (p *project) flush() error {
	names, err := p.changedFiles()
	if err != nil {
		return err
	}
	for _, name := range names {
		text, err := p.changed.ReadFile(name)
		if err != nil {
			return err
		}
		if err := replaceFile(filepath.Join(p.dir, name), text); err != nil {
			return err
		}
	}
	for name := range p.removed {
		name = filepath.Join(p.dir, name)
		if err := os.Remove(name); err != nil {
			return err
		}
		removeEmpty(filepath.Dir(name), p.dir) // stops at the file PROJECT
	}
	return nil
}

// replaceFile writes a file whole or not at all, also on a full disk. It keeps permissions and symbolic links.
func replaceFile(name string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	if target, err := filepath.EvalSymlinks(name); err == nil {
		name = target
	}
	draft := name + ".wherry"
	defer func() { _ = os.Remove(draft) }() // gone if all went well
	if err := os.WriteFile(draft, text, 0o644); err != nil {
		return err
	}
	if info, err := os.Stat(name); err == nil {
		if err := os.Chmod(draft, info.Mode()); err != nil {
			return err
		}
	}
	return os.Rename(draft, name)
}

// generate runs make generate. It waits for it even if ctx ends: the children of a killed make would go on writing. Ctrl-C reaches
// them all.
func (p *project) generate(ctx context.Context) error {
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), generateTimeout)
	defer cancel()
	_, err := tool.Run(limited, p.dir, "make", "--silent", "generate")
	return cmp.Or(context.Cause(ctx), err)
}

// snapshot has the files that an addition may touch, as they were. Others are left alone: the user may be editing them.
type snapshot struct {
	dir     string
	files   map[string][]byte
	missing map[string]string // for each file that did not exist, firstMissing of its folder
}

func takeSnapshot(dir string, changed []string) (*snapshot, error) {
	s := &snapshot{dir: dir, files: map[string][]byte{}, missing: map[string]string{}}
	for _, name := range append(generatedFiles(dir), changed...) {
		name = filepath.Join(dir, name)
		switch text, err := os.ReadFile(name); {
		case err == nil:
			s.files[name] = text
		case errors.Is(err, fs.ErrNotExist):
			s.missing[name] = firstMissing(filepath.Dir(name))
		default:
			return nil, err
		}
	}
	return s, nil
}

func (s *snapshot) restore() error {
	var errs []error
	for _, name := range generatedFiles(s.dir) {
		name = filepath.Join(s.dir, name)
		if _, was := s.files[name]; !was {
			errs = append(errs, os.Remove(name))
		}
	}
	for name, created := range s.missing {
		if err := os.Remove(name); !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
		removeEmpty(filepath.Dir(name), created)
	}
	for name, text := range s.files {
		if current, err := os.ReadFile(name); err != nil || !bytes.Equal(current, text) {
			errs = append(errs, replaceFile(name, text))
		}
	}
	return errors.Join(errs...)
}

// generatedFiles returns the files in dir that make generate writes.
func generatedFiles(dir string) (names []string) {
	for _, pattern := range []string{"api/*/" + generatedPrefix + "*", "config/crd/bases/*.yaml", "config/rbac/role.yaml", "config/webhook/manifests.yaml"} {
		found, _ := fs.Glob(os.DirFS(dir), pattern) // fails only for a bad pattern
		names = append(names, found...)
	}
	return names
}

// firstMissing returns the highest folder on the way to dir that does not exist, or "".
func firstMissing(dir string) (missing string) {
	for ; dir != missing; missing, dir = dir, filepath.Dir(dir) {
		if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return missing
}

// removeEmpty removes the empty folders from dir up to top. An empty top means none.
func removeEmpty(dir, top string) {
	for top != "" && strings.HasPrefix(dir, top) && os.Remove(dir) == nil {
		dir = filepath.Dir(dir)
	}
}
