// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package draft

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/lockedfile"
)

// Commit writes the draft to disk and then calls finish, which typically runs code generators and
// checks the result. generated holds glob patterns for the files that finish may write.
//
// If either step fails, Commit restores the files that the draft changed and those that match
// generated, and the error reports whether this succeeded. Other files are left alone, because the
// user may be editing them. If someone has edited one of the draft's files in the meantime, their
// version is backed up first, and the error says where.
func (d *Draft) Commit(generated []string, finish func() error) error {
	before, err := d.snapshot(generated)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}

	err = d.Flush()
	if err == nil {
		err = finish()
	}
	if err == nil {
		return nil
	}
	return d.rollBack(before, err)
}

// Flush writes the changes to disk. Unlike Commit, it does not roll back on failure.
func (d *Draft) Flush() error {
	for _, name := range d.Written() {
		// Use the line endings of the file named by SaveLike, or else the file's previous ones.
		err := replaceFile(d.onDisk(name), savedLike(d.written[name], d.seen[cmp.Or(d.models[name], name)]))
		if err != nil {
			return err
		}
	}

	for _, name := range d.Removed() {
		err := os.Remove(d.onDisk(name))
		if err != nil {
			return err
		}
		// The trailing separator keeps d.Dir itself from being removed.
		RemoveEmpty(filepath.Dir(d.onDisk(name)), d.Dir+string(filepath.Separator))
	}
	return nil
}

// replaceFile writes a file atomically, even on a full disk, and preserves its permissions. If name
// is a symbolic link, it replaces the target and keeps the link.
func replaceFile(name string, text []byte) error {
	err := os.MkdirAll(filepath.Dir(name), 0o755)
	if err != nil {
		return err
	}
	if target, err := filepath.EvalSymlinks(name); err == nil {
		name = target
	}

	// Avoid os.CreateTemp, which would create the file with mode 0600 even if the umask allows more.
	temporary := name + "." + rand.Text()[:6]
	file, err := os.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(temporary) }() // already gone after a successful rename

	_, err = file.Write(text)
	err = cmp.Or(err, file.Close())
	if err != nil {
		return err
	}

	if info, statErr := os.Stat(name); statErr == nil {
		err = os.Chmod(temporary, info.Mode())
	}
	if err != nil {
		return err
	}
	return os.Rename(temporary, name)
}

// Overwrite writes a file in place, using the same method and lock as the go command does for
// go.mod. This preserves the file's owner, mode and links. If the write fails, an existing file
// keeps its content and a new file stays empty. Shrinking a file requires no free space, so a
// change can be reverted on a full disk.
func Overwrite(name string, text []byte) error {
	return lockedfile.Transform(name, func([]byte) ([]byte, error) { return text, nil })
}

// A snapshot records the original state of the files that a commit may touch.
type snapshot struct {
	dir       string
	generated []string             // glob patterns, relative to dir
	files     map[string]savedFile // by path on disk
	missing   []string             // the paths of the files that did not exist

	// folders maps each directory that may receive a file to the topmost directory that must be
	// created for it, or to "" if it exists. restore uses it to remove those directories again.
	folders map[string]string
}

type savedFile struct {
	text []byte
	mode fs.FileMode
	link string // the target, if the file is a symbolic link
}

// snapshot saves the files that the draft changes and those that match generated. It fails if a
// changed file was modified on disk since the draft read it, because Flush would undo that edit.
func (d *Draft) snapshot(generated []string) (*snapshot, error) {
	s := &snapshot{dir: d.Dir, generated: generated, files: map[string]savedFile{}, folders: map[string]string{}}
	changed := slices.Concat(d.Written(), d.Removed())
	for _, name := range slices.Concat(changed, Matching(d.Dir, generated)) {
		file, err := saveFile(d.onDisk(name))
		switch {
		case err == nil:
			s.files[d.onDisk(name)] = file
		case errors.Is(err, fs.ErrNotExist):
			s.missing = append(s.missing, d.onDisk(name))
		default:
			return nil, err
		}

		if slices.Contains(changed, name) && !bytes.Equal(file.text, d.seen[name]) {
			return nil, fmt.Errorf("%s was modified while this command ran: repeat the command", name)
		}
	}

	for _, name := range slices.Concat(changed, generated) {
		folder := filepath.Dir(d.onDisk(name))
		s.folders[folder] = FirstMissing(folder)
	}
	return s, nil
}

func saveFile(name string) (savedFile, error) {
	info, err := os.Stat(name)
	if err != nil {
		return savedFile{}, err
	}

	text, err := os.ReadFile(name)
	link, _ := os.Readlink(name) // empty for a regular file
	return savedFile{text, info.Mode(), link}, err
}

// forget excludes a file, given by its path on disk, from restore.
func (s *snapshot) forget(name string) {
	delete(s.files, name)
	s.missing = slices.DeleteFunc(s.missing, func(other string) bool { return other == name })
}

// restore removes the files and directories that the commit has created, and writes the saved files
// back. It continues after errors, and returns all of them.
func (s *snapshot) restore() error {
	var errs []error
	for _, name := range Matching(s.dir, s.generated) {
		name = filepath.Join(s.dir, name)
		if _, existed := s.files[name]; !existed {
			errs = append(errs, os.Remove(name))
		}
	}
	for _, name := range s.missing {
		err := os.Remove(name)
		if !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
	}

	for folder, created := range s.folders {
		RemoveEmpty(folder, created)
	}

	for name, file := range s.files {
		errs = append(errs, file.restore(name))
	}
	return errors.Join(errs...)
}

// restore writes the saved file back to name, unless the content there is unchanged.
func (f savedFile) restore(name string) error {
	current, err := os.ReadFile(name)
	if err == nil && bytes.Equal(current, f.text) {
		return nil
	}
	if errors.Is(err, fs.ErrNotExist) && f.link != "" {
		return errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.Symlink(f.link, name))
	}

	err = replaceFile(name, f.text)
	if err != nil && current != nil {
		// The compiler may have filled the disk, leaving no room for a temporary file.
		err = Overwrite(name, f.text)
	}
	if err != nil {
		return err
	}
	return os.Chmod(name, f.mode)
}

// Matching returns the files in dir that match one of the patterns.
func Matching(dir string, patterns []string) (names []string) {
	for _, pattern := range patterns {
		found, _ := fs.Glob(os.DirFS(dir), pattern) // fails only for a bad pattern
		names = append(names, found...)
	}
	return names
}

// FirstMissing returns the topmost directory that os.MkdirAll(dir) would create, or "" if dir
// exists.
func FirstMissing(dir string) (missing string) {
	// The loop ends at the root, which is its own parent.
	for ; dir != missing; missing, dir = dir, filepath.Dir(dir) {
		if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return missing
}

// RemoveEmpty removes dir and its parents up to and including top, and stops at the first one that
// is not empty. If top is "", it removes nothing.
func RemoveEmpty(dir, top string) {
	for top != "" && strings.HasPrefix(dir, top) {
		info, err := os.Lstat(dir)
		if err != nil || !info.IsDir() { // os.Remove would also remove a link to a directory
			return
		}
		err = os.Remove(dir)
		if err != nil {
			return
		}
		dir = filepath.Dir(dir)
	}
}
