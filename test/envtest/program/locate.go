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

// listLimit is the timeout for the "go list" in moduleDir.
const listLimit = time.Minute

// here returns the location of the API server source that matches this copy of the package.
func here(ctx context.Context) (source, error) {
	lastRelease, err := recordedRelease()
	if err != nil {
		return source{}, err
	}

	_, file, _, _ := runtime.Caller(0)
	s := locate(ctx, file)
	s.release = lastRelease
	return s, nil
}

// locate finds the API server source, given the path that the compiler recorded for a file of this
// package. If the file comes from a clone of Wherry, the source is in that clone. Otherwise it has
// to be downloaded as a module.
func locate(ctx context.Context, file string) source {
	if s := inClone(filepath.Join(file, "..", "..", "..")); s.folder != "" {
		return s
	}

	// The project may still be using a clone through a replace directive. The recorded path doesn't
	// show that if the package is vendored or compiled with -trimpath, so ask the go command.
	var s source
	if project, _, vendored := strings.Cut(file, "/vendor/"+self+"/"); vendored {
		s = inClone(moduleDir(ctx, project))
	} else if !filepath.IsAbs(file) { // compiled with -trimpath
		s = inClone(moduleDir(ctx, "."))
	}
	s.version = versionOf(file)
	return s
}

// inClone returns the API server source inside dir, the root of this package's module. It returns
// the zero value if the source isn't there. That is the case in the module cache and in vendor
// directories, because the server is a nested module, which they leave out.
func inClone(dir string) source {
	serverDir := filepath.Join(dir, "apiserver")
	if _, err := os.Stat(filepath.Join(serverDir, "go.mod")); err != nil || !filepath.IsAbs(serverDir) {
		return source{}
	}

	// Use the same bin directory as "make apiserver".
	return source{folder: serverDir, bin: filepath.Join(dir, "..", "bin")}
}

// moduleDir returns the directory from which the project in the given directory takes this
// package's module, following any replace directive. It returns "" if the go command cannot
// determine that offline.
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
