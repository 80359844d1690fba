// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// BuildFor builds the program for others to download, once for each platform, such
// as "darwin/arm64". It writes them with their checksums to a folder below dir and
// returns that folder: WHERRY_PREBUILT may name dir, or the place it is copied to. What
// was built there before for other platforms stays.
func BuildFor(ctx context.Context, dir string, platforms []string, progress io.Writer) (string, error) {
	s, err := here(ctx)
	if err != nil {
		return "", err
	}
	return s.buildFor(ctx, dir, platforms, progress)
}

// buildFor is BuildFor for one source.
func (s source) buildFor(ctx context.Context, dir string, platforms []string, progress io.Writer) (string, error) {
	if len(platforms) == 0 {
		return "", errors.New("no platform to build the API server program for: name some, such as linux/amd64")
	}
	for _, p := range platforms {
		if strings.Count(p, "/") != 1 {
			return "", fmt.Errorf("%q is not a platform: write platforms as in linux/amd64, with spaces between them", p)
		}
	}
	id, err := s.id()
	if err != nil {
		return "", err
	}
	folder, err := filepath.Abs(filepath.Join(dir, id))
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return "", err
	}
	from, remove, err := s.fetch(ctx, folder)
	if err != nil {
		return "", err
	}
	defer remove()
	built := filepath.Join(folder, "apiserver.new")
	defer os.Remove(built)
	for _, p := range platforms {
		fmt.Fprintf(progress, "building the API server program for %s; this takes minutes\n", p)
		goos, goarch, _ := strings.Cut(p, "/")
		// Without cgo the program runs whatever C library a machine has.
		machine := []string{"GOOS=" + goos, "GOARCH=" + goarch, "CGO_ENABLED=0"}
		if err := compile(ctx, from, built, machine, progress); err != nil {
			return "", err
		}
		if err := pack(built, filepath.Join(folder, prebuiltName(goos, goarch))); err != nil {
			return "", err
		}
		if err := writeChecksums(folder); err != nil {
			return "", err
		}
	}
	return folder, nil
}

// pack writes the program compressed to target, which is whole or not there.
func pack(program, target string) error {
	in, err := os.Open(program)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(target + ".new")
	if err != nil {
		return err
	}
	packed := gzip.NewWriter(out)
	_, err = io.Copy(packed, in)
	if err := errors.Join(err, packed.Close(), out.Close()); err != nil {
		return err
	}
	return os.Rename(out.Name(), target)
}

// writeChecksums lists the programs in a folder.
func writeChecksums(folder string) error {
	names, err := fs.Glob(os.DirFS(folder), "apiserver-*.gz")
	if err != nil {
		return err
	}
	var list strings.Builder
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join(folder, name))
		if err != nil {
			return err
		}
		fmt.Fprintf(&list, "%x  %s\n", sha256.Sum256(content), name)
	}
	return os.WriteFile(filepath.Join(folder, checksums), []byte(list.String()), 0o644)
}
