// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/semver"
)

// newRelease returns a pre-release of a copy of this repository, without binaries.
func newRelease(t *testing.T) release {
	repo := clone(t)
	mustGit(t, repo, "branch", "-M", "main")

	// The module cache must not know the version.
	next := changelogHeading.FindStringSubmatch(read(t, filepath.Join(repo, "CHANGELOG.md")))[1]
	return release{repo: repo, version: fmt.Sprintf("v%s-test.%d", next, time.Now().UnixNano()), out: t.Output()}
}

// newStandInRelease returns a first release for this machine, whose server compiles in a moment.
func newStandInRelease(t *testing.T) release {
	r := newRelease(t)
	server := filepath.Join(r.repo, "test", "apiserver")
	must(t, os.RemoveAll(server))
	write(t, filepath.Join(server, "go.mod"), "module "+root+"/test/apiserver\n\ngo 1.26.0\n")
	write(t, filepath.Join(server, "LDFLAGS"), "-s\n")
	write(t, filepath.Join(server, "main.go"), "package main\n\nfunc main() { println(\"the stand-in runs\") }\n")
	write(t, filepath.Join(r.repo, recordFile), "{}\n")
	mustGit(t, r.repo, "commit", "--quiet", "--all", "--message", "Use a stand-in")

	host := httptest.NewServer(http.FileServer(http.Dir(filepath.Dir(r.uploadDir()))))
	t.Cleanup(host.Close)
	r.url, r.platforms = host.URL, []string{runtime.GOOS + "/" + runtime.GOARCH}
	return r
}

// userOfRelease returns a user whose module proxy has the tagged modules.
func userOfRelease(t *testing.T, r release) *user {
	proxy := t.TempDir()
	must(t, publish(t.Context(), r.repo, r.version, proxy))
	forgetAfterwards(t, semver.Prerelease(r.version))
	return userOfProxy(t, proxy)
}

// Commands for a project that needs only the server.
const (
	initProject = "go mod init a && go mod edit -tool " + root + "/test/envtest/build && "
	useClone    = "go mod edit -require " + root + "/test@v0.1.0 -replace " + root + "=./wherry -replace " + root + "/test=./wherry/test && "
	runServer   = "WHERRY_PREBUILT= go run " + root + "/test/envtest/build -o server && ./server"
)

func TestReleasedBinaryIsDownloaded(t *testing.T) {
	r := newStandInRelease(t)
	var printed strings.Builder
	r.out = &printed
	write(t, filepath.Join(r.repo, ".DS_Store"), "")
	must(t, r.tag(t.Context()))
	contains(t, printed.String(), "git push --atomic origin main "+r.version, r.uploadDir(), r.url+"/"+r.version, "warning: ")

	u := userOfRelease(t, r)
	u.env = append(u.env, "REPO="+r.repo, "TAG="+r.version)
	const (
		cloneMain  = `git clone -q "$REPO" wherry && `
		makeServer = "cd wherry && WHERRY_PREBUILT= make apiserver && bin/apiserver"
		useTag     = "go mod edit -require " + root + "/test@$TAG && "
	)
	for name, commands := range map[string]string{
		"clone of main":    cloneMain + "touch wherry/test/apiserver/.DS_Store wherry/test/apiserver/NEW.md && " + makeServer,
		"clone of the tag": `git clone -q --branch "$TAG" "$REPO" wherry && ` + makeServer,
		"CRLF":             cloneMain + `perl -pi -e 's/\n/\r\n/' wherry/test/apiserver/* wherry/` + recordFile + " && " + makeServer,
		"submodule":        `git init -q && git submodule -q add "$REPO" wherry && ` + initProject + useClone + "go mod tidy && " + runServer,
		"vendored clone":   cloneMain + initProject + useClone + "go mod tidy && go mod vendor && " + runServer,
		"module cache":     initProject + useTag + "go mod tidy && " + runServer,
		"vendored release": initProject + useTag + "go mod tidy && go mod vendor && " + runServer,
	} {
		t.Run(name, func(t *testing.T) {
			said := u.run(t, t.TempDir(), commands)
			contains(t, said, "downloading the API server program from "+r.url+"/"+r.version, "the stand-in runs")
			if strings.Contains(said, "building") {
				t.Errorf("the server was compiled:\n%s", said)
			}
		})
	}
}

func TestVendoredCloneDownloadsNothingBeforeARelease(t *testing.T) {
	u, project := newUser(t, ""), t.TempDir()
	must(t, os.Rename(newStandInRelease(t).repo, filepath.Join(project, "wherry")))
	u.run(t, project, initProject+useClone+"go mod tidy && go mod vendor")

	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		t.Errorf("got the request %s %s, want none", req.Method, req.RequestURI)
		http.NotFound(w, req)
	}))
	defer proxy.Close()
	u.env = append(u.env, "HTTPS_PROXY="+proxy.URL, "NO_PROXY=", "no_proxy=", "GOPROXY="+proxy.URL)

	contains(t, u.run(t, project, runServer), "building the API server program", "the stand-in runs")
}

func TestFailedBuildLeavesNoTag(t *testing.T) {
	r := newStandInRelease(t)
	r.platforms = append(r.platforms, "linux/nothing")
	state := func() string {
		return mustGit(t, r.repo, "show-ref") + mustGit(t, r.repo, "status", "--porcelain", "--ignored")
	}
	before := state()

	contains(t, fmt.Sprint(r.tag(t.Context())), "build the binaries", "nothing was tagged")
	if after := state(); after != before {
		t.Errorf("the repository has\n%s\nwant\n%s", after, before)
	}
}

func TestTaggedModulesAreTidy(t *testing.T) {
	if testing.Short() {
		t.Skip("downloads the dependencies of all modules")
	}
	r := newRelease(t)
	must(t, r.tag(t.Context()))
	u := userOfRelease(t, r)

	if diff := mustGit(t, r.repo, "diff", "main", r.version, "--", "test/apiserver"); diff != "" {
		t.Errorf("the tag has another server than main:\n%s", diff)
	}

	mustGit(t, r.repo, "checkout", "--quiet", r.version)
	for mod := range strings.FieldsSeq(mustGit(t, r.repo, "ls-files", "*go.mod", ":!*/testdata/*")) {
		t.Run(mod, func(t *testing.T) { u.run(t, filepath.Join(r.repo, filepath.Dir(mod)), "go mod tidy -diff") })
	}
}

func TestReleaseOutsideGitHubWarnsBeforeItBuilds(t *testing.T) {
	r := newStandInRelease(t)
	const moved = "git.invalid/acme/wherry"
	name := filepath.Join(r.repo, "test", "release", "module.go")
	write(t, name, strings.ReplaceAll(read(t, name), root, moved))
	mustGit(t, r.repo, "commit", "--quiet", "--all", "--message", "Move the module")

	// The platform fails the build, so that only what comes before it is printed.
	said := newUser(t, "").run(t, r.repo, "! RELEASE_URL= make release PLATFORMS=linux/nothing VERSION="+r.version)
	before, _, built := strings.Cut(said, "building the API server program")
	if !built {
		t.Fatalf("got no build:\n%s", said)
	}
	contains(t, before, "RELEASE_URL is not set", "https://"+moved+"/releases/download/"+r.version)
}
