// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package origin

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"
)

func TestCheckoutSeenThroughALink(t *testing.T) {
	project, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(project, link); err != nil {
		t.Fatal(err)
	}
	for checkout, want := range map[string]string{project + "/third_party/w": "./third_party/w", project + "-w": project + "-w"} {
		if got := replacementPath(link, checkout); got != want {
			t.Errorf("%s: got %s, want %s", checkout, got, want)
		}
	}
}

// TestPin moves a project from each origin to each other.
func TestPin(t *testing.T) {
	const commit = "@v0.0.0-20261201101010-0123456789ab"
	origins := map[Origin]string{
		{Version: "v1.2.3-rc.1"}:                          "W/compat@v0.25.10203-rc.1 W/test@v1.2.3-rc.1 W@v1.2.3-rc.1",
		{Version: "v0.1.1-0.20261201101010-0123456789ab"}: strings.ReplaceAll("W/compat@ W/test@ W/test@ W@ W@", "@", commit),
		{Checkout: "/nowhere/wherry"}:                     "../wherry ../wherry/compat ../wherry/test W/test@" + untagged + " W@" + untagged,
		{Checkout: "/nowhere/project/a b"}:                "./a b ./a b/compat ./a b/test W/test@" + untagged + " W@" + untagged,
	}
	for from := range origins {
		for to, want := range origins {
			mod := &modfile.File{Syntax: &modfile.FileSyntax{}}
			for _, o := range []Origin{from, to} {
				err := o.Pin(mod, "/nowhere/project")
				if err == nil {
					mod, err = modfile.Parse("go.mod", modfile.Format(mod.Syntax), nil)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			var named []string
			for _, r := range mod.Require {
				named = append(named, r.Mod.String())
			}
			for _, r := range mod.Replace {
				named = append(named, r.New.String())
			}
			slices.Sort(named)
			if got := strings.ReplaceAll(strings.Join(named, " "), Root, "W"); got != want {
				t.Errorf("%v, then %v: got %s, want %s", from, to, got, want)
			}
		}
	}
}
