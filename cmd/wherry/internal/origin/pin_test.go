// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package origin

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/mod/modfile"
)

// If the project is reached through a symbolic link, only a checkout inside it gets a relative path.
func TestCheckoutSeenThroughALink(t *testing.T) {
	project, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(project, link); err != nil {
		t.Fatal(err)
	}

	for _, tc := range []struct{ checkout, want string }{
		{checkout: project + "/third_party/w", want: "./third_party/w"},
		{checkout: project + "-w", want: project + "-w"}, // a sibling with the same prefix
	} {
		if got := replacementPath(link, tc.checkout); got != tc.want {
			t.Errorf("replacementPath(%q) = %q, want %q", tc.checkout, got, tc.want)
		}
	}
}

// Pin writes the same directives for an origin, whichever origin the project used before.
func TestPin(t *testing.T) {
	const commit = "@v0.0.0-20261201101010-0123456789ab"
	origins := map[string]struct {
		origin                         Origin
		wantRequired, wantReplacements []string
	}{
		"release": {
			origin:           Origin{Version: "v1.2.3-rc.1"},
			wantRequired:     []string{Root + "@v1.2.3-rc.1", Test + "@v1.2.3-rc.1"},
			wantReplacements: []string{Root + "/compat@v0.25.10203-rc.1"}, // 10203 encodes 1.2.3
		},
		"commit": {
			origin:           Origin{Version: "v0.1.1-0.20261201101010-0123456789ab"},
			wantRequired:     []string{Root + commit, Test + commit},
			wantReplacements: []string{Root + commit, Test + commit, Root + "/compat" + commit},
		},
		"sibling checkout": {
			origin:           Origin{Checkout: "/nowhere/wherry"},
			wantRequired:     []string{Root + "@" + untagged, Test + "@" + untagged},
			wantReplacements: []string{"../wherry", "../wherry/test", "../wherry/compat"},
		},
		"nested checkout with a space": {
			origin:           Origin{Checkout: "/nowhere/project/a b"},
			wantRequired:     []string{Root + "@" + untagged, Test + "@" + untagged},
			wantReplacements: []string{"./a b", "./a b/test", "./a b/compat"},
		},
	}
	for fromName, from := range origins {
		for toName, to := range origins {
			t.Run(fromName+" to "+toName, func(t *testing.T) {
				mod := pinAndReparse(t, from.origin, &modfile.File{Syntax: &modfile.FileSyntax{}})

				mod = pinAndReparse(t, to.origin, mod)

				var required, replacements []string
				for _, r := range mod.Require {
					required = append(required, r.Mod.String())
				}
				for _, r := range mod.Replace {
					replacements = append(replacements, r.New.String())
				}
				wantSameElements(t, "required modules", required, to.wantRequired)
				wantSameElements(t, "replacements", replacements, to.wantReplacements)
			})
		}
	}
}

// pinAndReparse pins the go.mod of /nowhere/project, and returns it as the next command would read it.
func pinAndReparse(t *testing.T, o Origin, mod *modfile.File) *modfile.File {
	t.Helper()
	if err := o.Pin(mod, "/nowhere/project"); err != nil {
		t.Fatal(err)
	}
	reparsed, err := modfile.Parse("go.mod", modfile.Format(mod.Syntax), nil)
	if err != nil {
		t.Fatal(err)
	}
	return reparsed
}

func wantSameElements(t *testing.T, what string, got, want []string) {
	t.Helper()
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		t.Errorf("%s = %q, want %q in any order", what, got, want)
	}
}
