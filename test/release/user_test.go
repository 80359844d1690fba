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

// user has Go, make and git, but not this repository. The build cache is that of the machine, and so is the module cache, whose
// path is part of the keys of the build cache.
type user struct {
	home string // with the installed programs and Wherry's cache
	env  []string
}

func newUser(t *testing.T, proxy string, env ...string) *user {
	u := &user{home: t.TempDir()}
	// Without direct, and with files as git's only protocol, nothing reaches the real repository.
	proxy += strings.TrimSuffix(goEnv(t, "GOPROXY"), ",direct")
	u.env = slices.Concat(os.Environ(), []string{
		"WHERRY_APISERVER=", "WHERRY_PREBUILT=off", "KUBEBUILDER_ASSETS=", "USE_EXISTING_CLUSTER=", "KUBECONFIG=", "GOWORK=", "MAKEFLAGS=",
		"GOPROXY=" + proxy, "GIT_ALLOW_PROTOCOL=file", "GONOSUMDB=" + root + "," + goEnv(t, "GONOSUMDB"), "GOCACHE=" + goEnv(t, "GOCACHE"),
		"XDG_CACHE_HOME=" + u.home, "GOBIN=" + filepath.Join(u.home, "bin"), "PATH=" + filepath.Join(u.home, "bin") + ":" + os.Getenv("PATH"),
		"GINKGO_NO_COLOR=TRUE", "GOFLAGS=" + quickFlags,
	}, env)
	return u
}

func userOfProxy(t *testing.T, proxy string) *user {
	return newUser(t, "file://"+proxy+",", "GONOPROXY=none")
}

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
	t.Logf("%.0f s, %.0f s of CPU: %.100s", time.Since(begun).Seconds(), (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), line)
	return string(out)
}

// forgetAfterwards removes from the module cache the versions of our modules that end in one of suffixes, and the clone of the
// repository.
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
		var madeUp []string
		for _, suffix := range suffixes {
			// go install also asks for a module at each folder above a package.
			for _, path := range []string{escaped, escaped + "/*", escaped + "/*/*"} {
				madeUp = slices.Concat(madeUp, glob(path+"@*"+suffix), glob("cache/download", path, "@v", "*"+suffix+".*"))
				for _, list := range glob("cache/download", path, "@v", "list") {
					versions := slices.Collect(strings.Lines(read(t, list)))
					write(t, list, strings.Join(slices.DeleteFunc(versions, func(v string) bool { return strings.Contains(v, suffix) }), ""))
				}
			}
		}
		for _, info := range glob("cache/vcs/*.info") {
			if strings.HasSuffix(read(t, info), root) {
				madeUp = append(madeUp, info, strings.TrimSuffix(info, ".info"))
			}
		}
		for _, name := range madeUp {
			must(t, filepath.WalkDir(name, func(name string, _ fs.DirEntry, _ error) error { return os.Chmod(name, 0o755) })) // it is read-only
			must(t, os.RemoveAll(name))
		}
	})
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

func write(t *testing.T, name, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(name), 0o755))
	must(t, os.WriteFile(name, []byte(text), 0o644))
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in:\n%s", part, text)
		}
	}
}
