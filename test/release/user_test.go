// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	xmodule "golang.org/x/mod/module"
)

// user is the environment of somebody who has Go, make and git, but no checkout of this repository.
// To avoid compiling dependencies again, it shares the machine's build cache and module cache.
type user struct {
	home string // with the installed programs and Wherry's cache
	env  []string
}

// newUser returns a user with additional environment variables. proxy is put in front of the
// machine's GOPROXY, so it must be empty or end in a comma.
func newUser(t *testing.T, proxy string, env ...string) *user {
	u := &user{home: t.TempDir()}
	// Without direct, and with files as git's only protocol, nothing reaches the real repository.
	proxy += strings.TrimSuffix(goEnv(t, "GOPROXY"), ",direct")
	u.env = slices.Concat(os.Environ(), []string{
		// Inherit no API server, cluster, workspace or make flags.
		"WHERRY_APISERVER=", "WHERRY_PREBUILT=off", "KUBEBUILDER_ASSETS=",
		"USE_EXISTING_CLUSTER=", "KUBECONFIG=", "GOWORK=", "MAKEFLAGS=",

		"GOPROXY=" + proxy,
		"GIT_ALLOW_PROTOCOL=file",
		"GONOSUMDB=" + root + "," + goEnv(t, "GONOSUMDB"),
		"GOCACHE=" + goEnv(t, "GOCACHE"),
		"XDG_CACHE_HOME=" + u.home,
		"GOBIN=" + filepath.Join(u.home, "bin"),
		"PATH=" + filepath.Join(u.home, "bin") + ":" + os.Getenv("PATH"),
		"GINKGO_NO_COLOR=TRUE", "GOFLAGS=" + quickFlags,
	}, env)
	return u
}

// userOfProxy returns a user who gets Wherry from a module proxy in a local directory.
func userOfProxy(t *testing.T, proxy string) *user {
	return newUser(t, "file://"+proxy+",", "GONOPROXY=none")
}

// userOfGit returns a user whose git redirects Wherry's URL to a local repository.
func userOfGit(t *testing.T, repo string) *user {
	config := filepath.Join(t.TempDir(), "gitconfig")
	mustGit(t, repo, "config", "--file", config, "url.file://"+repo+".insteadOf", "https://"+root)
	return newUser(t, "", "GONOPROXY="+root, "GIT_CONFIG_GLOBAL="+config)
}

// commandTimeout is the time limit of a command. The first build of the API server takes minutes.
const commandTimeout = 20 * time.Minute

// run runs a command line in dir and returns its output.
func (u *user) run(t *testing.T, dir, line string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir, cmd.Env, cmd.WaitDelay = dir, u.env, 10*time.Second

	begun := time.Now()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}

	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	t.Logf("%.0f s, %.0f s of CPU: %.100s", time.Since(begun).Seconds(), cpu.Seconds(), line)
	return string(out)
}

// forgetAfterwards cleans the shared module cache when the test ends. It removes the versions of
// Wherry's modules that end in one of the suffixes, and the cached git clone.
func forgetAfterwards(t *testing.T, suffixes ...string) {
	cache := goEnv(t, "GOMODCACHE")
	escaped, err := xmodule.EscapePath(root)
	must(t, err)
	glob := func(parts ...string) []string {
		found, err := filepath.Glob(filepath.Join(cache, filepath.Join(parts...)))
		must(t, err)
		return found
	}

	t.Cleanup(func() {
		var toRemove []string
		for _, suffix := range suffixes {
			// go install also asks for a module at each folder above a package.
			for _, path := range []string{escaped, escaped + "/*", escaped + "/*/*"} {
				toRemove = append(toRemove, glob(path+"@*"+suffix)...)
				toRemove = append(toRemove, glob("cache/download", path, "@v", "*"+suffix+".*")...)
				for _, list := range glob("cache/download", path, "@v", "list") {
					deleteLinesContaining(t, list, suffix)
				}
			}
		}

		for _, info := range glob("cache/vcs/*.info") {
			if strings.HasSuffix(read(t, info), root) {
				toRemove = append(toRemove, info, strings.TrimSuffix(info, ".info"))
			}
		}

		for _, name := range toRemove {
			removeReadOnly(t, name)
		}
	})
}

func deleteLinesContaining(t *testing.T, file, text string) {
	lines := slices.Collect(strings.Lines(read(t, file)))
	lines = slices.DeleteFunc(lines, func(line string) bool { return strings.Contains(line, text) })
	write(t, file, strings.Join(lines, ""))
}

// removeReadOnly removes a file or directory tree that the go command has made read-only.
func removeReadOnly(t *testing.T, path string) {
	makeWritable := func(name string, _ fs.DirEntry, _ error) error { return os.Chmod(name, 0o755) }
	must(t, filepath.WalkDir(path, makeWritable))
	must(t, os.RemoveAll(path))
}

func goEnv(t *testing.T, name string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "env", name).Output()
	must(t, err)
	return strings.TrimSpace(string(out))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func mustGit(t *testing.T, dir string, args ...string) string {
	t.Helper()
	out, err := git(t.Context(), dir, args...)
	must(t, err)
	return out
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	must(t, err)
	return string(text)
}

// write writes a file, and creates its directory if necessary.
func write(t *testing.T, name, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(name), 0o755))
	must(t, os.WriteFile(name, []byte(text), 0o644))
}

// equal checks that got == want. This module cannot import internal/expect.
func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\ngot  %v\nwant %v", what, got, want)
	}
}

// contains checks that text contains each of the parts.
func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in:\n%s", part, text)
		}
	}
}
