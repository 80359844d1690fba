// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/module"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// This file provides stubs of Wherry in several versions. The package comment of each stub is a
// label: its version, or the name of its clone. wantBuiltFrom reads it to see which one a build uses.

// The published versions of Wherry. They were committed on the first of January, February, March
// and April 2026, in this order.
var (
	firstRelease  = origin.Origin{Version: "v0.1.0"}
	earlyCommit   = origin.Origin{Version: "v0.0.0-20260201000000-aaaaaaaaaaaa"}
	latestRelease = origin.Origin{Version: "v0.2.0"}
	headOfMain    = origin.Origin{Version: "v0.0.0-20260401000000-bbbbbbbbbbbb"}
)

// Commit dates for clones.
const beforeLatestRelease, afterHeadOfMain = "2026-02-15", "2026-05-01"

// wherryModules returns the files of Wherry's three modules, keyed by directory. The modules require
// each other at mutualVersion.
func wherryModules(label, mutualVersion, clientGoVersion string) map[string]files {
	common := "\ngo 1.26.0\nrequire k8s.io/client-go " + clientGoVersion + "\n"
	requireRoot := "require " + origin.Root + " " + mutualVersion + "\n"
	requireTest := "require " + origin.Test + " " + mutualVersion + "\n"
	codeImporting := func(path string) string {
		return fmt.Sprintf("// %s\npackage x\nimport _ %q", label, path)
	}
	return map[string]files{
		".": {
			"go.mod":       "module " + origin.Root + common,
			"x.go":         codeImporting("k8s.io/client-go"),
			"CHANGELOG.md": label,
		},
		"test": {
			"go.mod": "module " + origin.Test + common + requireRoot,
			"x.go":   codeImporting(origin.Root),
		},
		"compat": {
			"go.mod": "module " + origin.ControllerRuntime + common + requireRoot + requireTest,
			"x.go":   codeImporting(origin.Root),
		},
	}
}

// setUpProxyWithWherry is like setUpProxy, and also publishes the four versions above.
func setUpProxyWithWherry(t *testing.T) string {
	t.Helper()
	proxy := setUpProxy(t)
	versions := []struct {
		version, clientGo string
		compat            string // the version of the compat module
		query             string // another name under which the proxy finds the version
	}{
		{version: firstRelease.Version, clientGo: "v0.36.0", compat: "v0.25.100", query: "v0.1"},
		{version: earlyCommit.Version, clientGo: "v0.37.0", compat: earlyCommit.Version, query: "aaaaaaa"},
		{version: latestRelease.Version, clientGo: "v0.37.0", compat: "v0.25.200", query: "v0.2"},
		{version: headOfMain.Version, clientGo: "v0.37.0", compat: headOfMain.Version, query: "main"},
	}
	for i, v := range versions {
		committed := time.Date(2026, time.Month(i+1), 1, 0, 0, 0, 0, time.UTC)
		mutualVersion := v.version
		if module.IsPseudoVersion(v.version) {
			mutualVersion = untagged
		}

		for subdir, content := range wherryModules(v.version, mutualVersion, v.clientGo) {
			m := module.Version{Path: path.Join(origin.Root, subdir), Version: v.version}
			if subdir == "compat" {
				m.Version = v.compat
			}
			addToProxyAt(t, proxy, m, committed, content)

			dir := versionsDir(t, proxy, m.Path)
			info := readFiles(t, dir)[m.Version+".info"]
			writeFiles(t, dir, files{v.query + ".info": info, "list": "v0.1.0\nv0.2.0\n"})
		}
	}
	return proxy
}

// newClone writes an unpublished checkout of Wherry with this label, and without git history.
func newClone(t *testing.T, label string) origin.Origin {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	writeWherrySource(t, dir, label)
	return origin.Origin{Checkout: dir}
}

// newGitClone is like newClone, but the checkout has one commit with the given date.
func newGitClone(t *testing.T, label, date string) origin.Origin {
	t.Helper()
	clone := newClone(t, label)
	t.Setenv("GIT_COMMITTER_DATE", date+"T00:00:00Z")
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	runGit(t, clone.Checkout, "init")
	runGit(t, clone.Checkout, "-c user.name=test -c user.email=test@example.com commit --allow-empty --message=test")
	return clone
}

func runGit(t *testing.T, dir, args string) string {
	t.Helper()
	output, err := tool.Run(t.Context(), dir, "git", strings.Fields(args)...)
	must(t, err)
	return output
}

// releaseRecord is the file in which a checkout records its latest release.
const releaseRecord = "test/envtest/program/release.json"

// releasedAt gives a checkout the record of a release whose binaries are served from address.
func releasedAt(t *testing.T, clone origin.Origin, address string) origin.Origin {
	t.Helper()
	writeFiles(t, clone.Checkout, files{releaseRecord: fmt.Sprintf(`{"address": %q, "tag": "v0.2.0"}`, address)})
	return clone
}

// newPublishedClone is like newClone, for a Wherry that has been published at its module path.
func newPublishedClone(t *testing.T, name string) origin.Origin {
	t.Helper()
	return releasedAt(t, newClone(t, name), "https://"+origin.Root+"/releases/download")
}

func writeWherrySource(t *testing.T, dir, label string) {
	t.Helper()
	for subdir, content := range wherryModules(label, untagged, "v0.37.0") {
		writeFiles(t, filepath.Join(dir, subdir), content)
	}
	writeFiles(t, dir, files{releaseRecord: "{}\n"})
}

// importsAll is a program that imports all modules of Wherry.
const importsAll = `package main
import _ "k8s.io/client-go"
import _ "` + origin.Root + `"
import _ "` + origin.Test + `"
import _ "` + origin.ControllerRuntime + `"
func main() {}`

func baseGoMod(dir string) string {
	return "module example.com/" + filepath.Base(dir) + "\ngo 1.26.0\n" +
		"require " + origin.ControllerRuntime + " v0.24.1\n"
}

// newProject writes a program that uses the given Wherry, with a go.mod like that of "wherry new".
func newProject(t *testing.T, dir string, wherry origin.Origin) string {
	t.Helper()
	writeFiles(t, dir, files{"go.mod": baseGoMod(dir), "main.go": importsAll})
	must(t, wherry.PinFile(dir))
	_, err := tool.Run(t.Context(), dir, "go", "mod", "tidy")
	must(t, err)
	return dir
}

// newLegacyProject is like newProject, with the go.mod of early releases, whose replace directives
// apply to all versions.
func newLegacyProject(t *testing.T, dir string, wherry origin.Origin) string {
	t.Helper()
	goMod := baseGoMod(dir)
	modulePaths := map[string]string{".": origin.Root, "test": origin.Test, "compat": origin.ControllerRuntime}
	for subdir, modulePath := range modulePaths {
		version, replacement := wherry.Version, path.Join(origin.Root, subdir)+" "+wherry.Version
		if wherry.Checkout != "" {
			version, replacement = "v0.1.0", filepath.Join(wherry.Checkout, subdir)
		}
		goMod += "replace " + modulePath + " => " + replacement + "\n"
		if modulePath != origin.ControllerRuntime {
			goMod += "require " + modulePath + " " + version + "\n"
		}
	}

	writeFiles(t, dir, files{"go.mod": goMod, "main.go": importsAll})
	_, err := tool.Run(t.Context(), dir, "go", "mod", "tidy")
	must(t, err)
	return dir
}

// wantBuiltFrom checks that a build in dir takes the packages from the stub with this label. By
// default, it checks all three modules of Wherry.
func wantBuiltFrom(t *testing.T, dir, label string, packages ...string) {
	t.Helper()
	if len(packages) == 0 {
		packages = []string{origin.Root, origin.Test, origin.ControllerRuntime}
	}
	comments := runGo(t, dir, "list -f {{.Doc}} "+strings.Join(packages, " "))
	got, want := strings.Split(comments, "\n"), slices.Repeat([]string{label}, len(packages))
	if !slices.Equal(got, want) {
		t.Errorf("%v come from %q, want %q; go.mod:\n%s", packages, got, want, readGoMod(t, dir))
	}
}

// noVersion is the query of "wherry upgrade" without an argument. It selects the clone that the
// command was built from, or else the latest release.
const noVersion = ""

// mustUpgrade runs "wherry upgrade query" with a command that was built from the given Wherry, and
// returns its output.
func mustUpgrade(t *testing.T, command origin.Origin, dir, query string) string {
	t.Helper()
	var output strings.Builder
	if err := Upgrade(t.Context(), &output, command, dir, query); err != nil {
		t.Fatalf("%v\n%s", err, &output)
	}
	return output.String()
}
