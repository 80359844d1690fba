// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// TestSubmodule shares a new project as docs/projects.md says, and runs both of its workflows in
// fresh clones. The project's path, and so that of its Wherry, has a space and an apostrophe.
func TestSubmodule(t *testing.T) {
	if testing.Short() {
		t.Skip("compiling Wherry in another directory takes a minute, and needs helm and crane")
	}
	t.Parallel()
	repo, err := top(t.Context())
	must(t, err)
	r, hosted := newRunner(t, repo), clone(t)
	r.do(t, `go -C wherry/cmd/wherry install
"$GOBIN/wherry" new "our team's/backup" --module example.com/backup --group storage.example.com --kind Backup --plural nightly-backups
rm wherry "$GOBIN/wherry"`)
	write(t, r.state, `cd "our team's/backup"`)
	_, section, _ := strings.Cut(read(t, filepath.Join(repo, "docs", "projects.md")), "## Share a project")
	r.do(t, strings.ReplaceAll(codeBlock.FindStringSubmatch(section)[4], "https://git.example.com/platform/wherry", "'file://"+hosted+"'"))
	// The clones get the project's path, so that Wherry is compiled only once.
	r.workspace = r.folder(t)
	mustGit(t, r.home, "clone", "--quiet", "--bare", r.workspace, r.remote)

	if *cacheMiss {
		uncached := *r
		uncached.reader, uncached.server = new(*r.reader), "" // the next run must not inherit its variables
		contains(t, uncached.runWorkflow(t, "test"), "ok  \texample.com/backup/test/e2e")
		r.do(t, "test ! -e third_party/wherry/bin/apiserver")
	}

	// The last step of the workflow fails if the submodule has changed a CRD or the role.
	contains(t, r.runWorkflow(t, "test"), "ok  \texample.com/backup/test/e2e")
	contains(t, r.cacheKey, mustGit(t, hosted, "rev-parse", "HEAD:test/apiserver"))
	r.do(t, "test ! -e third_party/wherry/bin/apiserver")

	r.runWorkflow(t, "release")
	login := "export DOCKER_CONFIG='" + r.context["runner.temp"] + "'\n"
	image := r.registry + "/you/backup:v1.2.3"
	contains(t, r.do(t, login+"crane config --platform=linux/"+runtime.GOARCH+" "+image), `"Entrypoint":["/manager"]`)
	contains(t, r.do(t, login+"helm template backup oci://"+r.registry+"/you/backup/charts/backup --version 1.2.3 --plain-http"),
		image, "nightly-backups.storage.example.com")
}

// newRunner returns a runner for the tag v1.2.3 of the repository You/Backup.
func newRunner(t *testing.T, repo string) *runner {
	r := &runner{reader: newReader(t, repo), remote: t.TempDir(), context: map[string]string{
		"runner.temp": t.TempDir(), "runner.os": runtime.GOOS, "runner.arch": runtime.GOARCH,
		"github.repository": "You/Backup", "github.actor": "you", "github.token": "token",
	}}
	lines := strings.Split(r.do(t, "go -C wherry/test run ./envtest/build"), "\n")
	r.server = lines[len(lines)-1]
	r.registry = withLogin(t, r.startRegistry(t), "you", "token")
	// With an empty file, Helm would keep the login in the keychain of this machine.
	write(t, filepath.Join(r.context["runner.temp"], "config.json"), `{"auths": {"unused.invalid": {}}}`)

	tools := goWithSharedCache(t)
	write(t, filepath.Join(tools, "helm"), `#!/bin/sh
case $1 in registry|push) set -- "$@" --plain-http ;; esac
exec '`+r.do(t, "command -v helm")+`' "$@"
`)
	must(t, os.Chmod(filepath.Join(tools, "helm"), 0o755))
	r.env = append(r.env, "PATH="+tools+":"+pathWithTools(t), "PLATFORMS=linux/"+runtime.GOARCH, "GITHUB_REF_NAME=v1.2.3",
		"GOFLAGS="+os.Getenv("GOFLAGS")+" -run=TestBackupController", "WHERRY_APISERVER=", "WHERRY_PREBUILT=off", "GIT_ALLOW_PROTOCOL=file",
		"GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@a.invalid", "GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@a.invalid")
	return r
}

// withLogin returns another address of a registry, which asks for a password.
func withLogin(t *testing.T, registry, user, password string) string {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: registry})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if gotUser, gotPassword, _ := req.BasicAuth(); gotUser != user || gotPassword != password {
			w.Header().Set("WWW-Authenticate", `Basic realm="registry"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		proxy.ServeHTTP(w, req)
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

func TestGenerateLeavesOutNestedModules(t *testing.T) {
	r := tinyProject(t)
	r.do(t, "cp -R wherry/examples/operator/hack .")
	must(t, os.Remove(filepath.Join(r.home, "wherry")))
	write(t, filepath.Join(r.home, "hack", "boilerplate.go.txt"), "")
	for _, dir := range []string{"pkg", "api", "tools", "internal/other"} {
		write(t, filepath.Join(r.home, dir, "v1", "markers.go"),
			"package v1\n\n// +kubebuilder:rbac:groups=a.io,resources="+dir+",verbs=get\n\n// +kubebuilder:object:generate=true\ntype T struct{}\n")
		if dir != "pkg" {
			write(t, filepath.Join(r.home, dir, "go.mod"), "module tiny/"+dir+"\n\ngo 1.26\n")
		}
	}
	for _, c := range []struct{ name, command, want string }{
		{"default", "make generate", "api pkg"},
		{"named", "make generate NESTED_MODULES='api tools'", "api pkg tools"},
		{"workspace", `export GOWORK="$PWD/go.work"; go work init . api tools; make generate`, "api pkg"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r.do(t, c.command+"; rm api/v1/zz_generated.deepcopy.go")
			contains(t, read(t, filepath.Join(r.home, "config", "rbac", "role.yaml")),
				"resources:\n  - "+strings.ReplaceAll(c.want, " ", "\n  - ")+"\n  verbs:")
		})
	}
}
