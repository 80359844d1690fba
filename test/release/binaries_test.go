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

	// The timestamp makes the version unique, so that the module cache cannot have it yet.
	next := changelogHeading.FindStringSubmatch(read(t, filepath.Join(repo, "CHANGELOG.md")))[1]
	return release{repo: repo, version: fmt.Sprintf("v%s-test.%d", next, time.Now().UnixNano()), out: t.Output()}
}

// newReleaseWithFakeServer returns an untagged first release for this platform. Its API server only
// prints "the stand-in runs", and so compiles quickly. A local HTTP server hosts the binaries.
func newReleaseWithFakeServer(t *testing.T) release {
	rel := newRelease(t)
	server := filepath.Join(rel.repo, "test", "apiserver")
	must(t, os.RemoveAll(server))
	write(t, filepath.Join(server, "go.mod"), "module "+root+"/test/apiserver\n\ngo 1.26.0\n")
	write(t, filepath.Join(server, "LDFLAGS"), "-s\n")
	write(t, filepath.Join(server, "main.go"), "package main\n\nfunc main() { println(\"the stand-in runs\") }\n")
	write(t, filepath.Join(rel.repo, recordFile), "{}\n")
	mustGit(t, rel.repo, "commit", "--quiet", "--all", "--message", "Use a stand-in")

	host := httptest.NewServer(http.FileServer(http.Dir(filepath.Dir(rel.uploadDir()))))
	t.Cleanup(host.Close)
	rel.url, rel.platforms = host.URL, []string{runtime.GOOS + "/" + runtime.GOARCH}
	return rel
}

// userOfRelease returns a user whose module proxy has the tagged modules.
func userOfRelease(t *testing.T, rel release) *user {
	proxy := t.TempDir()
	must(t, publish(t.Context(), rel.repo, rel.version, proxy))
	forgetAfterwards(t, semver.Prerelease(rel.version))
	return userOfProxy(t, proxy)
}

// Shell fragments for a project that needs only the API server. All but runServer end in &&, so
// that they can be concatenated.
const (
	initProject = "go mod init a && go mod edit -tool " + root + "/test/envtest/build && "
	useClone    = "go mod edit -require " + root + "/test@v0.1.0" +
		" -replace " + root + "=./wherry -replace " + root + "/test=./wherry/test && "
	runServer = "WHERRY_PREBUILT= go run " + root + "/test/envtest/build -o server && ./server"
)

// However a user gets the source of a release, its API server is downloaded and not compiled.
func TestReleasedBinaryIsDownloaded(t *testing.T) {
	rel := newReleaseWithFakeServer(t)
	var printed strings.Builder
	rel.out = &printed
	// An untracked file from macOS must not affect the release.
	write(t, filepath.Join(rel.repo, ".DS_Store"), "")

	must(t, rel.tag(t.Context()))
	contains(t, printed.String(),
		"git push --atomic origin main "+rel.version,
		rel.uploadDir(),
		rel.url+"/"+rel.version,
		"warning: ") // the copy of the repository has no remote

	u := userOfRelease(t, rel)
	u.env = append(u.env, "REPO="+rel.repo, "TAG="+rel.version)
	const (
		cloneMain    = `git clone -q "$REPO" wherry && `
		makeServer   = "cd wherry && WHERRY_PREBUILT= make apiserver && bin/apiserver"
		useTag       = "go mod edit -require " + root + "/test@$TAG && "
		addSubmodule = `git init -q && git submodule -q add "$REPO" wherry && `

		// Neither of these changes may alter the hash of the server's source.
		addStrayFiles = "touch wherry/test/apiserver/.DS_Store wherry/test/apiserver/NEW.md && "
		convertToCRLF = `perl -pi -e 's/\n/\r\n/' wherry/test/apiserver/* wherry/` + recordFile + " && "
	)
	for name, commands := range map[string]string{
		"clone of main":    cloneMain + addStrayFiles + makeServer,
		"clone of the tag": `git clone -q --branch "$TAG" "$REPO" wherry && ` + makeServer,
		"CRLF":             cloneMain + convertToCRLF + makeServer,
		"submodule":        addSubmodule + initProject + useClone + "go mod tidy && " + runServer,
		"vendored clone":   cloneMain + initProject + useClone + "go mod tidy && go mod vendor && " + runServer,
		"module cache":     initProject + useTag + "go mod tidy && " + runServer,
		"vendored release": initProject + useTag + "go mod tidy && go mod vendor && " + runServer,
	} {
		t.Run(name, func(t *testing.T) {
			output := u.run(t, t.TempDir(), commands)

			contains(t, output, "downloading the API server program from "+rel.url+"/"+rel.version, "the stand-in runs")
			if strings.Contains(output, "building") {
				t.Errorf("the server was compiled:\n%s", output)
			}
		})
	}
}

// Until a release has recorded binaries, the server is compiled without any network request.
func TestVendoredCloneDownloadsNothingBeforeARelease(t *testing.T) {
	u, project := newUser(t, ""), t.TempDir()
	must(t, os.Rename(newReleaseWithFakeServer(t).repo, filepath.Join(project, "wherry")))
	u.run(t, project, initProject+useClone+"go mod tidy && go mod vendor")

	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		t.Errorf("got the request %s %s, want none", req.Method, req.RequestURI)
		http.NotFound(w, req)
	}))
	defer proxy.Close()
	u.env = append(u.env, "HTTPS_PROXY="+proxy.URL, "NO_PROXY=", "no_proxy=", "GOPROXY="+proxy.URL)

	output := u.run(t, project, runServer)

	contains(t, output, "building the API server program", "the stand-in runs")
}

func TestFailedBuildLeavesNoTag(t *testing.T) {
	rel := newReleaseWithFakeServer(t)
	rel.platforms = append(rel.platforms, "linux/nothing") // Go cannot build for this platform
	state := func() string {
		return mustGit(t, rel.repo, "show-ref") + mustGit(t, rel.repo, "status", "--porcelain", "--ignored")
	}
	before := state()

	err := rel.tag(t.Context())

	contains(t, fmt.Sprint(err), "build the binaries", "nothing was tagged")
	if after := state(); after != before {
		t.Errorf("the repository has\n%s\nwant\n%s", after, before)
	}
}

// Tagging rewrites go.mod files. They must stay tidy, and the API server's module must not change.
func TestTaggedModulesAreTidy(t *testing.T) {
	if testing.Short() {
		t.Skip("downloads the dependencies of all modules")
	}
	rel := newRelease(t)
	must(t, rel.tag(t.Context()))
	u := userOfRelease(t, rel)

	if diff := mustGit(t, rel.repo, "diff", "main", rel.version, "--", "test/apiserver"); diff != "" {
		t.Errorf("the tag has another server than main:\n%s", diff)
	}

	mustGit(t, rel.repo, "checkout", "--quiet", rel.version)
	modFiles := mustGit(t, rel.repo, "ls-files", "*go.mod", ":!*/testdata/*")
	for modFile := range strings.FieldsSeq(modFiles) {
		t.Run(modFile, func(t *testing.T) {
			u.run(t, filepath.Join(rel.repo, filepath.Dir(modFile)), "go mod tidy -diff")
		})
	}
}

// The default download URL assumes GitHub. A maintainer on another host must learn that before
// waiting for the builds.
func TestReleaseOutsideGitHubWarnsBeforeItBuilds(t *testing.T) {
	rel := newReleaseWithFakeServer(t)
	const moved = "git.invalid/acme/wherry"
	name := filepath.Join(rel.repo, "test", "release", "module.go")
	write(t, name, strings.ReplaceAll(read(t, name), root, moved))
	mustGit(t, rel.repo, "commit", "--quiet", "--all", "--message", "Move the module")

	// The platform fails the build, so that only what comes before it is printed.
	output := newUser(t, "").run(t, rel.repo, "! RELEASE_URL= make release PLATFORMS=linux/nothing VERSION="+rel.version)

	before, _, built := strings.Cut(output, "building the API server program")
	if !built {
		t.Fatalf("got no build:\n%s", output)
	}
	contains(t, before, "RELEASE_URL is not set", "https://"+moved+"/releases/download/"+rel.version)
}
