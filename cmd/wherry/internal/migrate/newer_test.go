// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"strings"
	"testing"

	"golang.org/x/mod/modfile"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// The operators in these tests are ahead of Wherry, in Kubernetes or in controller-runtime.

const extensions = "k8s.io/apiextensions-apiserver"

// A module that the migration adds must belong to the project's release of Kubernetes. With the
// real modules, a mixture compiles, but panics because both releases register the types of CRDs.
func TestAddedModulesFollowTheProjectsKubernetes(t *testing.T) {
	proxy := setUpProxy(t)
	for _, m := range []string{
		"k8s.io/client-go@v0.37.1", "k8s.io/client-go@v0.38.0", "k8s.io/client-go@v0.38.1",
		"k8s.io/client-go@v0.38.1-0.20261230151019-0123456789ab",
		"k8s.io/mount-utils@v0.37.0", "k8s.io/mount-utils@v0.38.0",
		extensions + "@v0.37.0", extensions + "@v0.38.0", origin.ControllerRuntime + "@" + origin.API,
	} {
		addToProxy(t, proxy, m, files{"go.mod": "module " + splitModule(m).Path + "\ngo 1.24.0\n", "x.go": "package x"})
	}
	wherry := newCheckout(t, t.TempDir())
	writeFiles(t, wherry.Checkout, files{
		"compat/go.mod":     readFiles(t, wherry.Checkout)["compat/go.mod"] + "\nrequire " + extensions + " v0.37.0\n",
		"compat/envtest.go": `package x; import _ "` + extensions + `"`,
	})

	tests := map[string]struct{ clientGo, mountUtils, want string }{
		"the next release":                {"v0.38.0", "v0.38.0", "v0.38.0"},
		"different patches of it":         {"v0.38.1", "v0.38.0", "v0.38.0"},
		"a commit of it":                  {"v0.38.1-0.20261230151019-0123456789ab", "v0.38.0", "v0.38.0"},
		"a later patch of ours":           {"v0.37.1", "v0.37.0", "v0.37.0"},
		"only a module that stands alone": {"v0.37.0", "v0.38.0", "v0.37.0"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			own := []string{"k8s.io/client-go " + tc.clientGo, "k8s.io/mount-utils " + tc.mountUtils, origin.ControllerRuntime + " " + origin.API}
			dir := writeFiles(t, t.TempDir(), files{
				"go.mod":  "module example.com/operator\ngo 1.24.0\nrequire (\n" + strings.Join(own, "\n") + "\n)\n",
				"main.go": `package main; import (_ "k8s.io/client-go"; _ "k8s.io/mount-utils"; _ "sigs.k8s.io/controller-runtime"); func main() {}`,
			})
			runGo(t, dir, "mod tidy")
			before := readFiles(t, dir)

			mustMigrate(t, wherry, dir)

			wantContains(t, readGoMod(t, dir), append(own, extensions+" "+tc.want)...)
			wantTidy(t, dir)
			mustUndo(t, dir)
			wantUnchanged(t, dir, before)
		})
	}
}

// Old libraries require client-go under its former version numbers, which are higher than today's.
// If go.work rather than go.mod replaces that version, it must not pass for a later Kubernetes.
func TestFormerVersionOfClientGoIsNoLaterKubernetes(t *testing.T) {
	const ofWherry = "v0.37.3"
	for _, version := range []string{"v12.0.0+incompatible", "v1.5.2"} {
		text := "module example.com/operator\nrequire k8s.io/api v0.36.0\nrequire k8s.io/client-go " + version
		mod, err := modfile.Parse("go.mod", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}

		if got := stagingVersionFor(mod, ofWherry); got != ofWherry {
			t.Errorf("with client-go %s, the staging modules get %s, want %s", version, got, ofWherry)
		}
	}
}

// Patch releases are tagged on a branch, so a commit of the main branch has a lower version than
// they do, although its API is newer.
func TestRequirementOnACommitOfControllerRuntime(t *testing.T) {
	const commit = ".20261230151019-0123456789ab"
	tests := map[string]struct {
		version string
		isNewer bool
	}{
		"main, after the release":  {"v0.25.1-0" + commit, true},
		"the branch, after ours":   {"v0.25.4-0" + commit, true},
		"a later patch":            {"v0.25.9", true},
		"main, before the release": {"v0.24.1-0" + commit, false},
		"the branch, before ours":  {"v0.25.3-0" + commit, false},
		"an earlier patch":         {"v0.25.1", false},
	}
	proxy := setUpProxy(t)
	wherry := newCheckout(t, t.TempDir())
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			addToProxy(t, proxy, origin.ControllerRuntime+"@"+tc.version, files{
				"go.mod": "module " + origin.ControllerRuntime + "\ngo 1.24.0\n",
				"x.go":   "package x; func Missing() {}",
			})
			dir := writeFiles(t, t.TempDir(), files{
				"go.mod":  "module example.com/operator\ngo 1.24.0\nrequire " + origin.ControllerRuntime + " " + tc.version,
				"main.go": `package main; import ctrl "sigs.k8s.io/controller-runtime"; func main() { ctrl.Missing() }`,
			})
			runGo(t, dir, "mod tidy")
			wantVersion, wantAdvice := origin.API, 0
			if tc.isNewer {
				wantVersion, wantAdvice = tc.version, 1
			}

			for range 2 {
				var output strings.Builder
				wantErrorContains(t, Run(t.Context(), &output, wherry, dir), "does not build yet")

				wantContains(t, readGoMod(t, dir), origin.ControllerRuntime+" "+wantVersion)
				wantCount(t, output.String(), "is newer than", wantAdvice)
			}
		})
	}
}
