// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"io"
	"maps"
	"strings"
	"testing"
)

// TestSecondMonth in test/release installs the overlay.
func TestNamespacesAreReplacedAndFollowTheFirstWebhook(t *testing.T) {
	t.Setenv("CONTROLLER_GEN", "true")
	options := backup
	options.Webhooks = false
	dir := written(t, checkout(t), options)
	must(t, Add(t.Context(), io.Discard, dir, Namespaces("former")))
	must(t, Add(t.Context(), io.Discard, dir, Namespaces("no,123", "no")))
	files := contents(t, dir)
	wantIn(t, files, namespacesOverlay, "- ../default\n", `"--watch-namespaces=123,no"`)
	wantIn(t, files, "config/namespaces/roles.yaml", `backup-manager-role, namespace: "no"`, `backup-manager-role, namespace: "123"`, `values: ["123", "no"]`)

	var said strings.Builder
	must(t, Add(t.Context(), &said, dir, Version("Backup", "v1")))
	if wantIn(t, contents(t, dir), namespacesOverlay, "- ../cert-manager\n"); !strings.Contains(said.String(), "needs cert-manager") {
		t.Errorf("the command says:\n%s", &said)
	}
}

func TestNamespacesGivesAnOlderOperatorTheFlag(t *testing.T) {
	t.Setenv("CONTROLLER_GEN", "true")
	dir := written(t, checkout(t), backup)
	want := contents(t, dir)["cmd/main.go"]
	for _, newer := range []string{watchFlag.FindString(want), "\t\"strings\"\n", "\t\"github.com/wherry-dev/wherry/cache\"\n"} {
		edit(t, dir, "cmd/main.go", newer, "")
	}
	must(t, Add(t.Context(), io.Discard, dir, Namespaces("a")))
	if got := contents(t, dir)["cmd/main.go"]; got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestNamespacesRefusesBadInput(t *testing.T) {
	t.Setenv("CONTROLLER_GEN", "true")
	for want, c := range map[string]struct {
		names string
		first Addition
	}{
		"NAMESPACE is missing":     {names: ","},
		`"Team" is not the name`:   {names: "a Team"},
		"Vault is cluster-scoped":  {"a", Kind("Vault", "", "", false)},
		"Node is cluster-scoped":   {"a", Controller(t.Context(), io.Discard, Foreign{Kind: "Node"})},
		"and the namePrefix other": {"a", func(p *project) error { _ = p.config.SetProjectName("other"); return p.saveConfig() }},
	} {
		dir := written(t, checkout(t), backup)
		if c.first != nil {
			must(t, Add(t.Context(), io.Discard, dir, c.first))
		}
		before := contents(t, dir)
		if wantLine(t, Add(t.Context(), io.Discard, dir, Namespaces(c.names)), want); !maps.Equal(contents(t, dir), before) {
			t.Errorf("%s: files were changed", want)
		}
	}
}
