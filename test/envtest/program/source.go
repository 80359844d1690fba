// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
)

const (
	// self is the module this package is part of.
	self = "github.com/wherry-dev/wherry/test"
	// module holds the program's source.
	module = self + "/apiserver"
)

// source is where the program's source is.
type source struct {
	// folder is the module in the same working tree as this package; empty means
	// that the module is downloaded in this version.
	folder, version string
	// bin is the folder for the built program; empty means one in the user's cache
	// folder.
	bin string
	// release has the published binaries, which may be those of another source.
	release release
}

// name is the folder's name in the cache: programs of several versions and
// working trees lie side by side.
func (s source) name() string {
	if s.folder == "" {
		return s.version
	}
	sum := sha256.Sum256([]byte(s.folder))
	return hex.EncodeToString(sum[:6])
}

// stamp changes when the program has to be built again. A released version never
// changes; of a working tree it takes in each file's name, size and time, but not
// their content: that would take longer than asking. The version of Go does not count, because a
// clone and its projects share one binary, and may use different versions.
func (s source) stamp() (string, error) {
	if s.folder == "" {
		return s.version, nil
	}
	sum := sha256.New()
	err := walk(s.folder, func(name string, d fs.DirEntry) error {
		info, err := d.Info()
		if err != nil {
			return err
		}
		fmt.Fprintln(sum, name, info.Size(), info.ModTime().UnixNano())
		return nil
	})
	return hex.EncodeToString(sum.Sum(nil)), err
}

// id is the same on every machine that has this source, and changes with it. A
// released version is its own id; that of a working tree is a hash of its files.
func (s source) id() (string, error) {
	if s.folder == "" {
		return s.version, nil
	}
	return sourceID(s.folder)
}

// fetch returns a folder to build in, and what removes it again. The folders of
// the module cache are for reading only, so a downloaded module is copied into
// the folder given.
func (s source) fetch(ctx context.Context, into string) (folder string, remove func(), err error) {
	if s.folder != "" {
		return s.folder, func() {}, nil
	}
	folder, err = os.MkdirTemp(into, "source-")
	if err != nil {
		return "", nil, fmt.Errorf("make a folder for the API server's source: %w", err)
	}
	remove = func() { _ = os.RemoveAll(folder) } // what is left over only takes room
	downloaded, err := s.download(ctx, folder)
	if err == nil {
		err = os.CopyFS(folder, os.DirFS(downloaded))
	}
	if err != nil {
		remove()
		return "", nil, err
	}
	return folder, remove, nil
}

// download has the go command download the module, as the caller's environment
// says (GOPROXY, GONOSUMDB, GOFLAGS and so on), and returns its folder in the
// module cache. It runs in an empty folder, so that no go.mod has a say.
func (s source) download(ctx context.Context, empty string) (string, error) {
	if isPlaceholder(s.version) {
		return "", fmt.Errorf("the API server's source is not found: this copy of Wherry is not a release, and go.mod leads to no clone; "+
			"put the clone where go.mod expects it, or run make apiserver in a clone and name its bin/apiserver in %s", Env)
	}

	at := module + "@" + s.version
	cmd := exec.CommandContext(ctx, "go", "mod", "download", "-json", at)
	cmd.Dir, cmd.Env = empty, append(without("GOWORK"), "GOWORK=off")
	var complaint strings.Builder
	cmd.Stderr = &complaint
	out, failed := cmd.Output()
	var answer struct{ Dir, Error string }
	_ = json.Unmarshal(out, &answer) // without an answer there is a complaint
	if failed == nil && answer.Error == "" && answer.Dir != "" {
		return answer.Dir, nil
	}
	if ctx.Err() != nil {
		return "", fmt.Errorf("download the API server's source: %w", context.Cause(ctx))
	}
	why := strings.TrimSpace(answer.Error + "\n" + complaint.String())
	return "", fmt.Errorf("download the API server's source: go mod download %s: %w: %s; if this machine reaches no module proxy, build the program on one that does with %s and name it in %s", at, failed, why, buildAdvice, Env)
}

// without is the environment less these variables.
func without(names ...string) []string {
	var env []string
	for _, kv := range os.Environ() {
		name, _, _ := strings.Cut(kv, "=")
		if !slices.Contains(names, name) {
			env = append(env, kv)
		}
	}
	return env
}
