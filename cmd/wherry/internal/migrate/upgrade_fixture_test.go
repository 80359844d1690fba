// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/module"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// The published versions of Wherry, in the order of their commits: each is of the month after the one before.
var (
	firstRelease  = origin.Origin{Version: "v0.1.0"}
	earlyCommit   = origin.Origin{Version: "v0.0.0-20260201000000-aaaaaaaaaaaa"}
	latestRelease = origin.Origin{Version: "v0.2.0"}
	headOfMain    = origin.Origin{Version: "v0.0.0-20260401000000-bbbbbbbbbbbb"}
)

// wherryModules returns the files of Wherry's modules by their folder. The comment of each package is name.
func wherryModules(name, mutual, kubernetes string) map[string]files {
	requires := "\ngo 1.26.0\nrequire k8s.io/client-go " + kubernetes + "\n"
	root, test := "require "+origin.Root+" "+mutual+"\n", "require "+origin.Test+" "+mutual+"\n"
	code := func(imports string) string { return fmt.Sprintf("// %s\npackage x\nimport _ %q", name, imports) }
	return map[string]files{
		".":      {"go.mod": "module " + origin.Root + requires, "x.go": code("k8s.io/client-go"), "CHANGELOG.md": name},
		"test":   {"go.mod": "module " + origin.Test + requires + root, "x.go": code(origin.Root)},
		"compat": {"go.mod": "module " + origin.ControllerRuntime + requires + root + test, "x.go": code(origin.Root)},
	}
}

// publishWherry fills a proxy with the versions above, and returns its folder. Only the first has the older Kubernetes.
func publishWherry(t *testing.T) string {
	t.Helper()
	proxy := publish(t)
	for i, v := range []struct{ version, mutual, compat, kubernetes, alias string }{
		{firstRelease.Version, firstRelease.Version, "v0.25.100", "v0.36.0", "v0.1"},
		{earlyCommit.Version, untagged, earlyCommit.Version, "v0.37.0", "aaaaaaa"},
		{latestRelease.Version, latestRelease.Version, "v0.25.200", "v0.37.0", "v0.2"},
		{headOfMain.Version, untagged, headOfMain.Version, "v0.37.0", "main"},
	} {
		for folder, content := range wherryModules(v.version, v.mutual, v.kubernetes) {
			m := module.Version{Path: path.Join(origin.Root, folder), Version: v.version}
			if folder == "compat" {
				m.Version = v.compat
			}
			serve(t, proxy, m, time.Date(2026, time.Month(i+1), 1, 0, 0, 0, 0, time.UTC), content)
			versions := versionsDir(t, proxy, m.Path)
			write(t, versions, files{v.alias + ".info": read(t, versions)[m.Version+".info"], "list": "v0.1.0\nv0.2.0\n"})
		}
	}
	return proxy
}

// workingTree writes a checkout whose packages have the comment name. With a date, it has a commit of that day.
func workingTree(t *testing.T, name, date string) origin.Origin {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	fillTree(t, dir, name)
	if date != "" {
		t.Setenv("GIT_COMMITTER_DATE", date+"T00:00:00Z")
		t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
		for _, args := range []string{"init", "-c user.name=test -c user.email=test@example.com commit --allow-empty --message=test"} {
			_, err := tool.Run(t.Context(), dir, "git", strings.Fields(args)...)
			must(t, err)
		}
	}
	return origin.Origin{Checkout: dir}
}

// releaseRecord is the file in which a checkout records its latest release.
const releaseRecord = "test/envtest/program/release.json"

// releasedAt gives a checkout the record of a release whose binaries are served from address.
func releasedAt(t *testing.T, clone origin.Origin, address string) origin.Origin {
	t.Helper()
	write(t, clone.Checkout, files{releaseRecord: fmt.Sprintf(`{"address": %q, "tag": "v0.2.0"}`, address)})
	return clone
}

// publishedTree is like workingTree, but for a Wherry that has been published at its module path.
func publishedTree(t *testing.T, name string) origin.Origin {
	t.Helper()
	return releasedAt(t, workingTree(t, name, ""), "https://"+origin.Root+"/releases/download")
}

func fillTree(t *testing.T, dir, name string) {
	t.Helper()
	for folder, content := range wherryModules(name, untagged, "v0.37.0") {
		write(t, filepath.Join(dir, folder), content)
	}
	write(t, dir, files{releaseRecord: "{}\n"})
}

// importsAll is a program that imports all modules of Wherry.
const importsAll = `package main; import (_ "k8s.io/client-go"; _ "` + origin.Root + `"; _ "` + origin.Test + `"; _ "` + origin.ControllerRuntime + `"); func main() {}`

// newProject writes the go.mod of wherry new, and a program.
func newProject(t *testing.T, dir string, from origin.Origin) string {
	t.Helper()
	write(t, dir, files{"go.mod": "module example.com/" + filepath.Base(dir) + "\ngo 1.26.0\nrequire " + origin.ControllerRuntime + " v0.24.1\n", "main.go": importsAll})
	must(t, from.PinFile(dir))
	_, err := tool.Run(t.Context(), dir, "go", "mod", "tidy")
	must(t, err)
	return dir
}

// formerProject writes the go.mod of a released command, whose replace lines are for all versions, and a program.
func formerProject(t *testing.T, dir string, from origin.Origin) string {
	t.Helper()
	mod := "module example.com/" + filepath.Base(dir) + "\ngo 1.26.0\nrequire " + origin.ControllerRuntime + " v0.24.1\n"
	for folder, replaced := range map[string]string{".": origin.Root, "test": origin.Test, "compat": origin.ControllerRuntime} {
		required, by := from.Version, path.Join(origin.Root, folder)+" "+from.Version
		if from.Checkout != "" {
			required, by = "v0.1.0", filepath.Join(from.Checkout, folder)
		}
		if mod += "replace " + replaced + " => " + by + "\n"; folder != "compat" {
			mod += "require " + replaced + " " + required + "\n"
		}
	}
	_, err := tool.Run(t.Context(), write(t, dir, files{"go.mod": mod, "main.go": importsAll}), "go", "mod", "tidy")
	must(t, err)
	return dir
}

// wantCode checks which Wherry a build in dir takes each of the packages from. Without packages, it checks all modules.
func wantCode(t *testing.T, dir, want string, packages ...string) {
	t.Helper()
	if len(packages) == 0 {
		packages = []string{origin.Root, origin.Test, origin.ControllerRuntime}
	}
	if got := goIn(t, dir, "list -f {{.Doc}} "+strings.Join(packages, " ")); got+"\n" != strings.Repeat(want+"\n", len(packages)) {
		t.Errorf("%v are from\n%s\nwant %s:\n%s", packages, got, want, read(t, dir)["go.mod"])
	}
}

func mustUpgrade(t *testing.T, command origin.Origin, dir, query string) string {
	t.Helper()
	var said strings.Builder
	if err := Upgrade(t.Context(), &said, command, dir, query); err != nil {
		t.Fatalf("%v\n%s", err, &said)
	}
	return said.String()
}
