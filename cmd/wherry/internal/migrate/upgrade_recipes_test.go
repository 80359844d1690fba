// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
)

// A plain upgrade stops if it would break the Makefile, however old the scaffold is.
func TestOldRecipes(t *testing.T) {
	const oldRecipe = "chart:\n\tgo run " + origin.Root + "/test/operatortest/chart\n"
	withShip, withoutShip := t.TempDir(), t.TempDir()
	writeFiles(t, withShip, files{"cmd/ship/main.go": "package main\n"})

	tests := map[string]struct {
		makefile, release, target string
		wantRefusal               bool
	}{
		"mergeable scaffold":     {makefile: oldRecipe, release: "0.17.0", target: withShip, wantRefusal: true},
		"too old for a merge":    {makefile: oldRecipe, release: "0.16.0", target: withShip, wantRefusal: true},
		"target has the command": {makefile: oldRecipe, release: "0.20.0", target: withoutShip},
		"only in a comment":      {makefile: "# NAMESPACE_TOOL is gone.\n", release: "0.20.0", target: withShip},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			tree := draft.New(t.TempDir())
			tree.Write("Makefile", []byte(tc.makefile))
			scaffold.Record{Release: tc.release, Base: scaffold.Base{"PROJECT": []byte("version: '3'\n")}}.Write(tree)
			must(t, tree.Flush())
			u := &upgrade{project: &project{dir: tree.Dir}, to: origin.Origin{Checkout: tc.target}}

			err := u.checkRecipes(t.Context())

			if refused := err != nil; refused != tc.wantRefusal {
				t.Errorf("got the error %v, want a refusal: %t", err, tc.wantRefusal)
			}
		})
	}
}
