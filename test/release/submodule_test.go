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

// A project that has Wherry as a git submodule, as docs/projects.md describes, must pass its GitHub
// workflows "test" and "release" in fresh clones. Its path has a space and an apostrophe, to catch
// missing quotes.
func TestSubmodule(t *testing.T) {
	if testing.Short() {
		t.Skip("compiling Wherry in another directory takes a minute, and needs helm and crane")
	}
	t.Parallel()
	runner := newWorkflowRunner(t)
	wherryRemote := clone(t)

	// Create the project, and remove the link to this checkout, so that only the submodule can work.
	runner.mustRun(t, `go -C wherry/cmd/wherry install
"$GOBIN/wherry" new "our team's/backup" --module example.com/backup --group storage.example.com --kind Backup --plural nightly-backups
rm wherry "$GOBIN/wherry"`)
	write(t, runner.state, `cd "our team's/backup"`)

	// Run the guide's commands that add the submodule.
	page := read(t, filepath.Join(repoRoot(t), "docs", "projects.md"))
	_, section, _ := strings.Cut(page, "## Share a project")
	commands := codeBlock.FindStringSubmatch(section)[codeBlock.SubexpIndex("text")]
	const exampleURL = "https://git.example.com/platform/wherry"
	runner.mustRun(t, strings.ReplaceAll(commands, exampleURL, "'file://"+wherryRemote+"'"))

	// The clones get the project's path, so that Wherry is compiled only once.
	runner.workspace = runner.workDir(t)
	mustGit(t, runner.home, "clone", "--quiet", "--bare", runner.workspace, runner.remote)

	if *cacheMiss {
		uncached := *runner
		uncached.terminal = new(*runner.terminal) // the next run must not inherit its variables
		uncached.cachedServer = ""
		contains(t, uncached.runWorkflow(t, "test"), "ok  \texample.com/backup/test/e2e")
		runner.mustRun(t, "test ! -e third_party/wherry/bin/apiserver")
	}

	// The last step of the workflow fails if the submodule has changed a CRD or the role.
	contains(t, runner.runWorkflow(t, "test"), "ok  \texample.com/backup/test/e2e")
	contains(t, runner.cacheKey, mustGit(t, wherryRemote, "rev-parse", "HEAD:test/apiserver"))
	runner.mustRun(t, "test ! -e third_party/wherry/bin/apiserver")

	// The release workflow pushes an image, and a chart that refers to it.
	runner.runWorkflow(t, "release")
	login := "export DOCKER_CONFIG='" + runner.expressions["runner.temp"] + "'\n"
	image := runner.registry + "/you/backup:v1.2.3"
	imageConfig := runner.mustRun(t, login+"crane config --platform=linux/"+runtime.GOARCH+" "+image)
	contains(t, imageConfig, `"Entrypoint":["/manager"]`)
	chart := "oci://" + runner.registry + "/you/backup/charts/backup"
	manifests := runner.mustRun(t, login+"helm template backup "+chart+" --version 1.2.3 --plain-http")
	contains(t, manifests, image, "nightly-backups.storage.example.com")
}

// newWorkflowRunner returns a runner for the tag v1.2.3 of the repository You/Backup.
func newWorkflowRunner(t *testing.T) *workflowRunner {
	runner := &workflowRunner{terminal: newTerminal(t), remote: t.TempDir(), expressions: map[string]string{
		"runner.temp": t.TempDir(), "runner.os": runtime.GOOS, "runner.arch": runtime.GOARCH,
		"github.repository": "You/Backup", "github.actor": "you", "github.token": "token",
	}}
	runner.cachedServer = lastLine(runner.mustRun(t, "go -C wherry/test run ./envtest/build"))
	runner.registry = withLogin(t, runner.startRegistry(t), "you", "token")
	// With an empty file, Helm would keep the login in the keychain of this machine.
	write(t, filepath.Join(runner.expressions["runner.temp"], "config.json"), `{"auths": {"unused.invalid": {}}}`)

	// The local registry has no TLS, so a wrapper passes --plain-http to helm.
	tools := goWithSharedCache(t)
	write(t, filepath.Join(tools, "helm"), `#!/bin/sh
case $1 in registry|push) set -- "$@" --plain-http ;; esac
exec '`+runner.mustRun(t, "command -v helm")+`' "$@"
`)
	must(t, os.Chmod(filepath.Join(tools, "helm"), 0o755))

	runner.env = append(runner.env,
		"PATH="+tools+":"+pathWithTools(t),
		"GITHUB_REF_NAME=v1.2.3",
		// One platform and one test are enough.
		"PLATFORMS=linux/"+runtime.GOARCH,
		"GOFLAGS="+os.Getenv("GOFLAGS")+" -run=TestBackupController",
		// The workflow must provide the API server itself, without a download.
		"WHERRY_APISERVER=", "WHERRY_PREBUILT=off",
		"GIT_ALLOW_PROTOCOL=file",
		"GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@a.invalid",
		"GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@a.invalid")
	return runner
}

// withLogin starts a proxy for a registry that requires basic authentication, and returns its
// address.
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

// "make generate" ignores nested modules, such as a submodule with Wherry, except for api or those
// in NESTED_MODULES.
func TestGenerateLeavesOutNestedModules(t *testing.T) {
	term := newTinyProject(t)
	term.mustRun(t, "cp -R wherry/examples/operator/hack .")
	must(t, os.Remove(filepath.Join(term.home, "wherry")))
	write(t, filepath.Join(term.home, "hack", "boilerplate.go.txt"), "")

	// Each directory has an RBAC marker with its own name, so the role shows which were read.
	for _, dir := range []string{"pkg", "api", "tools", "internal/other"} {
		write(t, filepath.Join(term.home, dir, "v1", "markers.go"), "package v1\n\n"+
			"// +kubebuilder:rbac:groups=a.io,resources="+dir+",verbs=get\n\n"+
			"// +kubebuilder:object:generate=true\ntype T struct{}\n")
		if dir != "pkg" { // only pkg belongs to the main module
			write(t, filepath.Join(term.home, dir, "go.mod"), "module tiny/"+dir+"\n\ngo 1.26\n")
		}
	}

	for _, test := range []struct {
		name, command string
		wantDirs      []string
	}{
		{name: "default", command: "make generate", wantDirs: []string{"api", "pkg"}},
		{name: "named", command: "make generate NESTED_MODULES='api tools'", wantDirs: []string{"api", "pkg", "tools"}},
		{
			name:     "workspace",
			command:  `export GOWORK="$PWD/go.work"; go work init . api tools; make generate`,
			wantDirs: []string{"api", "pkg"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			term.mustRun(t, test.command)

			term.mustRun(t, "rm api/v1/zz_generated.deepcopy.go") // fails unless it was generated
			role := read(t, filepath.Join(term.home, "config", "rbac", "role.yaml"))
			contains(t, role, "resources:\n  - "+strings.Join(test.wantDirs, "\n  - ")+"\n  verbs:")
		})
	}
}
