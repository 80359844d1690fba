// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// wantIn checks that a file has each text exactly once.
func wantIn(t *testing.T, files map[string]string, name string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if n := strings.Count(files[name], text); n != 1 {
			t.Errorf("%s has %q %d times:\n%s", name, text, n, files[name])
		}
	}
}

// edit replaces text in a file, which is empty if it is missing.
func edit(t *testing.T, dir, name, old, with string) {
	t.Helper()
	text, _ := os.ReadFile(filepath.Join(dir, name))
	if !strings.Contains(string(text), old) {
		t.Fatalf("%s lacks %q", name, old)
	}
	must(t, replaceFile(filepath.Join(dir, name), []byte(strings.Replace(string(text), old, with, 1))))
}

func TestAdd(t *testing.T) {
	t.Setenv("CONTROLLER_GEN", "true") // the test of the installed command runs the real one
	options := backup
	options.Webhooks = false
	dir := written(t, checkout(t), options)
	if main := contents(t, dir)["cmd/main.go"]; strings.Contains(main, "resources=secrets") || strings.Contains(main, "GetWebhookServer") {
		t.Errorf("a project without webhooks has their server or permissions:\n%s", main)
	}
	edit(t, dir, "hack/boilerplate.go.txt", "The backup Authors", "Acme")
	edit(t, dir, "api/v1alpha1/shared.go", "", "package v1alpha1\n\ntype Target string\n")
	edit(t, dir, "api/v1alpha1/backup_types.go", "BackupSpec struct {", "BackupSpec struct {\nTarget map[string]Target\n")
	for _, add := range []Addition{Version("Backup", "v1"), Kind("Vault", "", "v2", false), Version("Vault", "v1"), Version("Backup", "v2"), Webhook("Vault"), Webhook("Backup")} {
		must(t, Add(t.Context(), io.Discard, filepath.Join(dir, "cmd"), add))
	}
	files := contents(t, dir)
	wantIn(t, files, "cmd/main.go", "storagev1.AddToScheme", "storagev2.AddToScheme", "controller.VaultReconciler", "webhookv2.SetupVault",
		"&storagev1alpha1.Backup{}", "StartedChecker", `"vaults.storage.acme.io",`, "resourceNames=backups.storage.acme.io", "resourceNames=backup-webhook-cert")
	wantIn(t, files, "config/default/kustomization.yaml", "\n- ../webhook", "\n- path: manager_webhook_patch.yaml\n  target:")
	wantIn(t, files, "config/crd/kustomization.yaml", "storage.acme.io_vaults.yaml", "webhook_in_vaults.yaml", "webhook_in_backups.yaml")
	wantIn(t, files, "config/samples/storage_v2_backup.yaml", "storage.acme.io/v2\n", "name: backup-sample-v2\n", "replicas: 2")
	wantIn(t, files, "api/v1alpha1/backup_types.go", "storageversion")
	wantIn(t, files, "api/v1/vault_types.go", "scope=Cluster", "Acme")
	wantIn(t, files, "api/v2/backup_types.go", "package v2", "Target map[string]storagev1alpha1.Target", `/api/v1alpha1"`, "\tSchemeBuilder.Register")
	wantIn(t, files, "PROJECT", "- v1\n    - v2\n")
	if strings.Contains(files["api/v2/backup_types.go"], "storageversion") {
		t.Error("two versions are stored")
	}
	if got := Kinds(dir); !slices.Equal(got, []string{"Backup", "Vault"}) {
		t.Errorf("kinds: %v", got)
	}
}

// A project may use an older Wherry than the command.
func TestKindUsesKeepIfTheProjectCanImportIt(t *testing.T) {
	t.Setenv("CONTROLLER_GEN", "true")
	for pkg, want := range map[string]bool{"keep": true, "builder": false} {
		dir := written(t, checkout(t), backup)
		edit(t, dir, "go.mod", "\ngo ", "\nrequire "+origin.Root+" v0.1.0\nreplace "+origin.Root+" => ./wherry\ngo ")
		edit(t, dir, "wherry/go.mod", "", "module "+origin.Root+"\n")
		edit(t, dir, "wherry/controller/"+pkg+"/doc.go", "", "package "+pkg+"\n")
		var said strings.Builder
		must(t, Add(t.Context(), &said, dir, Kind("Restore", "", "", true)))
		code := contents(t, dir)["internal/controller/restore_controller.go"]
		if strings.Contains(code, "keep.") != want || strings.Contains(code, "TrackReads") != want || strings.Contains(said.String(), "wherry upgrade") == want {
			t.Errorf("with package %s, the command says:\n%s\nand writes:\n%s", pkg, &said, code)
		}
	}
}

func TestPlural(t *testing.T) {
	t.Setenv("CONTROLLER_GEN", "true")
	dir := written(t, checkout(t), Options{Module: "a.io/db", Group: "db.a.io", Kind: "Redis", Plural: "redises"})
	must(t, Add(t.Context(), io.Discard, dir, Kind("Index", "indexes", "", false)))
	for kind, plural := range map[string]string{"Redis": "redises", "Index": "indexes"} {
		must(t, Add(t.Context(), io.Discard, dir, Webhook(kind)))
		must(t, Add(t.Context(), io.Discard, dir, Version(kind, "v1")))
		files, lower := contents(t, dir), strings.ToLower(kind)
		wantIn(t, files, "api/v1/"+lower+"_types.go", "path="+plural+",")
		wantIn(t, files, "internal/controller/"+lower+"_controller.go", "resources="+plural+"/status")
		wantIn(t, files, "config/crd/kustomization.yaml", "db.a.io_"+plural+".yaml", "webhook_in_"+plural+".yaml")
	}
}

func TestAddRefusesBadInput(t *testing.T) {
	restore := Kind("Restore", "", "", true)
	wantLine(t, Add(t.Context(), io.Discard, t.TempDir(), restore), "no file PROJECT")
	for want, c := range map[string]struct {
		add             Addition
		file, old, with string
	}{
		"like Restore":                {add: Kind("restore", "", "", true)},
		"has the kind Backup":         {add: Kind("BackUp", "", "v2", true)},
		"(backups) already":           {add: Kind("Backups", "", "", true)},
		"declares BackupSpec already": {add: Kind("BackupSpec", "", "", true)},
		`"../v1" is not an API`:       {add: Kind("Restore", "", "../v1", true)},
		"not a resource name":         {add: Kind("Restore", "../x", "", true)},
		"Backup (backups)":            {add: Kind("Restore", "backup", "", true)},
		"choose from Backup":          {add: Webhook("Restore")},
		"has webhooks already":        {add: Webhook("Backup")},
		`no kind "backup"`:            {add: Version("backup", "v1")},
		"like v1":                     {add: Version("Backup", "1.0")},
		"version v1alpha1 already":    {add: Version("Backup", "v1alpha1")},
		"scaffold:builder":            {restore, "cmd/main.go", "// +kubebuilder:scaffold:builder", ""},
		"cmd/main.go:":                {restore, "cmd/main.go", "func main() {", "func main( {"},
		"move it away":                {restore, "internal/controller/restore_controller.go", "", "package controller"},
		"correct this first":          {restore, "api/v1alpha1/draft.go", "", "packag"},
		"correct the file PROJECT":    {restore, "PROJECT", "layout:", "layout"},
		"one API group":               {restore, "PROJECT", "layout:", "multigroup: true\nlayout:"},
	} {
		dir := written(t, checkout(t), backup)
		if c.file != "" {
			edit(t, dir, c.file, c.old, c.with)
		}
		before := contents(t, dir)
		wantLine(t, Add(t.Context(), io.Discard, dir, c.add), want)
		if !maps.Equal(contents(t, dir), before) {
			t.Errorf("%s: files were changed", want)
		}
	}
}

func TestAddPutsFilesBack(t *testing.T) {
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	for ending, ctx := range map[string]context.Context{"false": t.Context(), "true": interrupted} {
		t.Setenv("CONTROLLER_GEN", "echo half | tee config/webhook/manifests.yaml config/rbac/role.yaml api/v1/zz_generated.deepcopy.go notes.txt; "+ending)
		dir := written(t, checkout(t), backup)
		must(t, os.Chmod(filepath.Join(dir, "PROJECT"), 0o600))
		want := contents(t, dir)
		want["notes.txt"] = "half\n" // as if the user had saved it meanwhile
		if err := Add(ctx, io.Discard, dir, Version("Backup", "v1")); err == nil || !strings.Contains(err.Error(), "nothing was added") {
			t.Errorf("got %v", err)
		}
		if got := contents(t, dir); !maps.Equal(got, want) {
			t.Errorf("files were changed; there are %v", slices.Sorted(maps.Keys(got)))
		}
		if info, err := os.Stat(filepath.Join(dir, "PROJECT")); err != nil || info.Mode() != 0o600 {
			t.Errorf("PROJECT lost its permissions: %v, %v", info, err)
		}
	}
}
