// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package release

import (
	"archive/zip"
	"bytes"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/wherry-dev/wherry/internal/expect"
)

// projectWithClone is a script that creates a program in tagged, which prints the version of a
// library. It gets that library through clone, a module outside its repository. The library's
// versions come from directories too, so that nothing is downloaded.
const projectWithClone = `
for version in 1 2; do
	mkdir library$version
	printf 'module example.com/library\ngo 1.25.0\n' >library$version/go.mod
	echo "package library; const Version = $version" >library$version/library.go
done

mkdir clone
printf 'module example.com/clone\ngo 1.25.0\nrequire example.com/library v1.1.0\n' >clone/go.mod
echo 'package clone; import "example.com/library"; const Version = library.Version' >clone/clone.go

git init --quiet tagged; cd tagged
echo 'package main; import "example.com/clone"; func main() { println(clone.Version) }' >main.go
printf 'module example.com/tagged\ngo 1.25.0\nrequire example.com/clone v0.0.0\n' >go.mod
go mod edit -replace=example.com/clone=../clone
go mod edit -replace=example.com/library@v1.1.0=../library1 -replace=example.com/library@v1.2.0=../library2
go mod tidy
`

// setUpClone runs projectWithClone and beforeTag in a new directory, tags the project as v1, and
// returns the directory.
func setUpClone(t *testing.T, beforeTag string) string {
	t.Helper()
	// setUp moves the user's cache directory, so Go would compile its standard library again.
	t.Setenv("GOCACHE", strings.TrimSpace(run(t, ".", "go env GOCACHE")))
	t.Setenv("GOWORK", "")
	t.Setenv("GOPROXY", "off")

	root := setUp(t)
	run(t, root, projectWithClone+beforeTag+"\ngit add --all; git commit --quiet --message first; git tag v1")
	return root
}

// A release still builds after a directory outside its repository, such as a clone of Wherry, has
// raised its requirements. That holds for a copy from before the change too.
func TestCloneMovesOn(t *testing.T) {
	const (
		newerLibrary = "go mod edit -require=example.com/library@v1.2.0"
		newerGo      = "go mod edit -go=1.27.0"
		workspace    = "go work init .; go work edit -go=1.25.0"
	)
	for _, tc := range []struct{ name, beforeTag, inClone, want string }{
		{name: "newer library", inClone: newerLibrary, want: "2\n"},
		{name: "newer Go", inClone: newerGo, want: "1\n"},
		{name: "newer library in a workspace", beforeTag: workspace, inClone: newerLibrary, want: "2\n"},
		{name: "newer Go in a workspace", beforeTag: workspace, inClone: newerGo, want: "1\n"},
		{name: "vendored", beforeTag: "go mod vendor", inClone: newerLibrary, want: "1\n"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			root := setUpClone(t, tc.beforeTag)
			project := filepath.Join(root, "tagged")
			expect.Equal(t, "output at first", run(t, mustExport(t, project).Dir, "go run ."), "1\n")
			before := run(t, project, listing)

			run(t, filepath.Join(root, "clone"), tc.inClone)
			release := mustExport(t, project)

			expect.Equal(t, "output", run(t, release.Dir, "go run ."), tc.want)
			expect.Equal(t, "repository", run(t, project, listing), before)
		})
	}
}

// If the clone has dropped a package that the release imports, no proxy is asked for it. Anybody
// could have published a module under the clone's path, and the test would run that code.
func TestMissingPackageIsNotLookedUp(t *testing.T) {
	root := setUpClone(t, `mkdir ../clone/dropped; echo 'package dropped' >../clone/dropped/dropped.go
		echo 'package main; import _ "example.com/clone/dropped"' >dropped.go`)
	run(t, filepath.Join(root, "clone"), "rm -r dropped; go mod edit -require=example.com/library@v1.2.0")
	t.Setenv("GOPROXY", forbiddenServer(t))
	t.Setenv("GOFLAGS", "-mod=mod")

	release := mustExport(t, filepath.Join(root, "tagged"))

	expect.Contains(t, "error of the build", run(t, release.Dir, "! go build -mod=readonly ."), "example.com/clone/dropped")
}

// While the clone stays as it is, nothing is downloaded that the operator doesn't need, even if
// another package of the release is broken.
func TestUnchangedCloneDownloadsNothing(t *testing.T) {
	root := setUpClone(t, `mkdir docs; printf 'package docs\nimport _ "embed"\n//go:embed ignored\nvar Text string\n' >docs/docs.go
		go mod edit -require=example.com/fortests@v1.0.0`)
	t.Setenv("GOPROXY", forbiddenServer(t))

	release := mustExport(t, filepath.Join(root, "tagged"))

	expect.Equal(t, "output", run(t, release.Dir, "go run ."), "1\n")
}

// A library that the clone has added comes from the module cache, where the working tree's build has
// put it. That needs no checksum database, which many machines can reach only through their proxy.
func TestCloneAddsLibrary(t *testing.T) {
	root := setUpClone(t, "")
	t.Setenv("GOMODCACHE", filepath.Join(root, "modules"))
	t.Setenv("GOFLAGS", "-modcacherw")
	t.Setenv("GOPROXY", proxyWithAddedLibrary(t))
	run(t, filepath.Join(root, "clone"), `echo 'package clone; import _ "example.com/added"' >added.go
		go mod edit -require=example.com/added@v1.0.0
		cd ../tagged; GONOSUMDB=example.com go mod tidy`)
	t.Setenv("GOSUMDB", "sum.golang.org "+forbiddenServer(t))

	release := mustExport(t, filepath.Join(root, "tagged"))

	expect.Equal(t, "output", run(t, release.Dir, "go run ."), "1\n")
}

// proxyWithAddedLibrary returns the URL of a module proxy that has example.com/added at v1.0.0.
func proxyWithAddedLibrary(t *testing.T) string {
	t.Helper()
	goMod := &fstest.MapFile{Data: []byte("module example.com/added\ngo 1.25.0\n")}
	var archive bytes.Buffer
	writer := zip.NewWriter(&archive)
	for name, text := range map[string][]byte{"go.mod": goMod.Data, "added.go": []byte("package added\n")} {
		file, err := writer.Create("example.com/added@v1.0.0/" + name)
		expect.ErrorIs(t, name, err, nil)
		_, err = file.Write(text)
		expect.ErrorIs(t, name, err, nil)
	}
	expect.ErrorIs(t, "archive", writer.Close(), nil)

	proxy := httptest.NewServer(http.FileServerFS(fstest.MapFS{
		"example.com/added/@v/v1.0.0.mod": goMod,
		"example.com/added/@v/v1.0.0.zip": {Data: archive.Bytes()},
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// forbiddenServer returns the URL of a server that fails the test if it gets a request.
func forbiddenServer(t *testing.T) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("got a request for %s, want none", r.URL.Path)
		http.NotFound(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}
