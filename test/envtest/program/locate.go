// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// listLimit is the time that the go command gets to name the directory of a module.
const listLimit = time.Minute

// here returns the source that goes with this package.
func here(ctx context.Context) (source, error) {
	released, err := recordedRelease()
	if err != nil {
		return source{}, err
	}

	_, file, _, _ := runtime.Caller(0)
	s := locate(ctx, file)
	s.release = released
	return s, nil
}

// locate returns the source that goes with a file of this package: that in the clone from which the
// file comes, or else a version to download.
func locate(ctx context.Context, file string) source {
	if s := inClone(filepath.Join(file, "..", "..", "..")); s.folder != "" {
		return s
	}

	var s source
	if project, _, vendored := strings.Cut(file, "/vendor/"+self+"/"); vendored {
		s = inClone(moduleDir(ctx, project))
	} else if !filepath.IsAbs(file) { // compiled with -trimpath
		s = inClone(moduleDir(ctx, "."))
	}
	s.version = versionOf(file)
	return s
}

// inClone returns the source inside dir, the directory of this package's module. It is empty for
// the module cache and for a vendor directory, which leave out nested modules.
func inClone(dir string) source {
	server := filepath.Join(dir, "apiserver")
	if _, err := os.Stat(filepath.Join(server, "go.mod")); err != nil || !filepath.IsAbs(server) {
		return source{}
	}
	return source{folder: server, bin: filepath.Join(dir, "..", "bin")} // as for make apiserver
}

// moduleDir returns the directory from which a project takes this package's module, or "" if the go
// command cannot tell that without the network.
func moduleDir(ctx context.Context, project string) string {
	ctx, cancel := context.WithTimeout(ctx, listLimit)
	defer cancel()

	cmd := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{(or .Replace .).Dir}}", self)
	cmd.Dir = project
	cmd.Env = append(cmd.Environ(), "GOPROXY=off", "GONOPROXY=none")
	out, err := cmd.Output()
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(out))
}
