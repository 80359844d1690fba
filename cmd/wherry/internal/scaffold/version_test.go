// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"io"
	"maps"
	"regexp"
	"strings"
	"testing"
)

// applied makes changes to a project without running any tool, and returns the advice of the last.
func applied(t *testing.T, dir string, changes ...Addition) (advice string) {
	t.Helper()
	for _, change := range changes {
		p, err := open(dir)
		must(t, err)
		must(t, change(p))
		must(t, p.flush())
		advice = p.advice
	}
	return advice
}

func promoted(kind, version string) Addition {
	return func(p *project) error { return p.promote(kind, version) }
}

func retired(kind, version string) Addition {
	return func(p *project) error { return p.retire(kind, version) }
}

func wantText(t *testing.T, got string, texts ...string) {
	t.Helper()
	wantIn(t, map[string]string{"the output": got}, "the output", texts...)
}

// handWriteConversion makes the conversion of Backup v1 name the hub, as one does whose versions differ.
func handWriteConversion(t *testing.T, dir string) {
	t.Helper()
	const name = "api/v1/backup_conversion.go"
	edit(t, dir, name, "\nimport ", "\nimport \""+backup.Module+"/api/v1alpha1\"\nimport ")
	edit(t, dir, name, "return copyFields(obj, hub)", "hub.(*v1alpha1.Backup).Spec.HTML = obj.Spec.HTML\n\treturn nil")
}

func TestARetiredVersionLeavesNoTrace(t *testing.T) {
	for _, webhooks := range []bool{true, false} {
		options := backup
		options.Webhooks = webhooks
		dir := written(t, checkout(t), options)
		applied(t, dir, Version("Backup", "v1"), promoted("Backup", "v1"))
		files := contents(t, dir)
		wantIn(t, files, "api/v1/backup_types.go", "storageversion")
		wantIn(t, files, "api/v1alpha1/backup_types.go", "deprecatedversion")
		wantIn(t, files, "test/e2e/backup_v1alpha1_test.go", "&v1alpha1.Backup{}")
		if webhooks {
			wantIn(t, files, "internal/webhook/v1/backup_webhook.go", "\npackage v1\n", "path=/mutate-storage-acme-io-v1-backup,", "versions=v1,name=vbackup-v1.kb.io")
		}
		if crd, version, err := StoredVersion(dir, "Backup"); crd != "backups.storage.acme.io" || version != "v1" || err != nil {
			t.Errorf("stored: %s, %s, %v", crd, version, err)
		}
		advice := applied(t, dir, retired("Backup", "v1alpha1"), Kind("Restore", "", "", true))
		files = contents(t, dir)
		for name, text := range files {
			if strings.Contains(name+text, "v1alpha1") || name == "api/v1/conversion.go" {
				t.Errorf("%s is left:\n%s%s", name, text, advice)
			}
		}
		applied(t, dir, Version("Backup", "v2"))
		files = contents(t, dir)
		wantIn(t, files, "api/v1/backup_conversion.go", "Hub() {}")
		wantIn(t, files, "config/crd/kustomization.yaml", "webhook_in_backups.yaml")
		wantIn(t, files, "config/samples/storage_v2_backup.yaml", "name: backup-sample-v2\n")
		wantIn(t, files, "PROJECT", "conversion: true", "spoke:\n    - v2\n")
	}
}

func TestOtherKindsStayAsTheyAre(t *testing.T) {
	dir := written(t, checkout(t), backup)
	edit(t, dir, "api/v1alpha1/backup_types.go", "\nfunc init()", "\ntype Target string\n\nfunc init()")
	applied(t, dir, Kind("Restore", "", "", true), Webhook("Restore"), Version("Backup", "v1"))
	edit(t, dir, "api/v1alpha1/restore_types.go", "RestoreSpec struct {", "RestoreSpec struct {\nTarget Target")
	edit(t, dir, "test/e2e/both_test.go", "", "package e2e\n\nimport (\nv1 \"k8s.io/api/core/v1\"\n\""+backup.Module+"/api/v1alpha1\"\n)\n\n"+
		"var _ = f(start(nil, v1alpha1.AddToScheme), v1.Pod{}, v1alpha1.BackupList{}, v1alpha1.Restore{}, v1alpha1.Target(\"\"))\n")
	before := contents(t, dir)
	applied(t, dir, promoted("Backup", "v1"))
	wantIn(t, contents(t, dir), "test/e2e/both_test.go", "v1alpha1.AddToScheme, storagev1.AddToScheme), v1.Pod{}, storagev1.BackupList{}, v1alpha1.Restore{}, v1alpha1.Target(")
	wantText(t, Retire(t.Context(), io.Discard, dir, "Backup", "v1alpha1").Error(), "api/v1alpha1/restore_types.go:", "both_test.go:")

	edit(t, dir, "api/v1alpha1/backup_types.go", "type Target string", "")
	edit(t, dir, "api/v1alpha1/shared.go", "", "package v1alpha1\n\ntype Target string\n")
	wantText(t, applied(t, dir, retired("Backup", "v1alpha1")), "api/v1alpha1 stays, because it has restore_types.go, shared.go.")
	after := contents(t, dir)
	for name, text := range before {
		if strings.Contains(name, "restore") && after[name] != text {
			t.Errorf("%s was changed:\n%s", name, after[name])
		}
	}
	wantIn(t, after, "cmd/main.go", "storagev1alpha1.AddToScheme", "storagev1.AddToScheme", "webhookv1alpha1.SetupRestore", "webhookv1.SetupBackup")
}

func TestWebhooksThatShareCodeStayInTheirFolder(t *testing.T) {
	dir := written(t, checkout(t), backup)
	edit(t, dir, "internal/webhook/v1alpha1/more.go", "", "package v1alpha1\n\nvar _ = warnings\n")
	wantText(t, applied(t, dir, Version("Backup", "v1"), promoted("Backup", "v1")), "stay in internal/webhook/v1alpha1")
	wantIn(t, contents(t, dir), "internal/webhook/v1alpha1/backup_webhook.go", "&v1.Backup{}", "versions=v1,name=mbackup-v1.kb.io")
}

func TestAdditionsStartFromTheStoredVersion(t *testing.T) {
	options := backup
	options.Webhooks = false
	dir := written(t, checkout(t), options)
	applied(t, dir, Version("Backup", "v1"), promoted("Backup", "v1"))
	edit(t, dir, "api/v1/backup_types.go", "BackupSpec struct {", "BackupSpec struct {\nOnlyInV1 string")
	handWriteConversion(t, dir)
	applied(t, dir, Webhook("Backup"), Version("Backup", "v2"))
	files := contents(t, dir)
	wantIn(t, files, "internal/webhook/v1/backup_webhook.go", "&v1.Backup{}")
	wantIn(t, files, "api/v2/backup_types.go", "OnlyInV1")
	wantIn(t, files, "api/v2/backup_conversion.go", "package v2", "func (obj *Backup) ConvertTo", "hub.(*v1alpha1.Backup)", "return copyFields(hub, obj)")
	wantIn(t, files, "api/v2/conversion.go", "func copyFields")

	wantText(t, Retire(t.Context(), io.Discard, dir, "Backup", "v1alpha1").Error(), "v1 takes over from v1alpha1 as the hub", "api/v2/backup_conversion.go:")
	advice := applied(t, dir, retired("Backup", "v2"), retired("Backup", "v1alpha1"))
	wantText(t, advice, "Your own code in these files was removed:\n  api/v1/backup_conversion.go\nbin/retired-backup-v1alpha1.txt has a copy")
	wantIn(t, contents(t, dir+"/bin"), "retired-backup-v1alpha1.txt", "hub.(*v1alpha1.Backup)", "type BackupSpec struct")
}

func TestTheHubOfThreeVersionsIsRetiredFirst(t *testing.T) {
	dir := written(t, checkout(t), backup)
	applied(t, dir, Version("Backup", "v1beta1"), Version("Backup", "v1"), promoted("Backup", "v1"), retired("Backup", "v1alpha1"))
	files := contents(t, dir)
	wantIn(t, files, "api/v1/backup_conversion.go", "Hub() {}")
	wantIn(t, files, "api/v1beta1/backup_conversion.go", "is a *v1.Backup", "copyFields(obj, hub)")
	wantIn(t, files, "PROJECT", "version: v1\n  webhooks:\n    conversion: true\n    defaulting: true\n    spoke:\n    - v1beta1\n    validation: true")
}

func TestAPromotionCanBeTakenBack(t *testing.T) {
	dir := written(t, checkout(t), backup)
	applied(t, dir, Version("Backup", "v1"))
	want := contents(t, dir)
	applied(t, dir, promoted("Backup", "v1"), promoted("Backup", "v1alpha1"))
	edit(t, dir, "api/v1/backup_types.go", "// +kubebuilder:deprecatedversion\n", "")
	got := contents(t, dir)
	for name := range want {
		if got[name] != want[name] {
			t.Errorf("%s is now:\n%s", name, got[name])
		}
	}
}

func TestPromoteAndRetireRefuse(t *testing.T) {
	const old = "package cmd\n\nimport \"github.com/you/backup/api/v1alpha1\"\n\n"
	for want, c := range map[string]struct {
		change     Addition
		file, text string
	}{
		`no kind "Restore"`:                     {change: promoted("Restore", "v1")},
		`no version "v2", only v1, v1alpha1`:    {change: promoted("Backup", "v2")},
		"stored version of Backup already":      {change: promoted("Backup", "v1")},
		`no version "../v1"`:                    {change: retired("Backup", "../v1")},
		"v1 is the stored version":              {change: retired("Backup", "v1")},
		"tools/a.go:5: BackupSpec":              {file: "tools/a.go", text: old + "var _ v1alpha1.BackupSpec\n"},
		"tools/a.go:5: SchemeGroupVersion":      {file: "tools/a.go", text: old + "var _ = v1alpha1.SchemeGroupVersion\n"},
		"api/v1alpha1/a.go:2: Backup":           {file: "api/v1alpha1/a.go", text: "package v1alpha1\nfunc (Backup) Mine() {}\n"},
		"api/v1/a_test.go:2: ConvertTo":         {file: "api/v1/a_test.go", text: "package v1\nvar _ = (*Backup).ConvertTo\n"},
		"a.go:2: storage_v1alpha1_backup.yaml":  {file: "a.go", text: "package a\nconst a = `storage_v1alpha1_backup.yaml`\n"},
		"a.go:2: the marker of a webhook":       {file: "a.go", text: "package a\n// +kubebuilder:webhook:groups=storage.acme.io,resources=backups,versions=v1;v1alpha1\n"},
		"test/prerequisites/a.yaml:4: an objec": {file: "test/prerequisites/a.yaml", text: "apiVersion: storage.acme.io/v1alpha1\nkind: Other\n---\napiVersion: storage.acme.io/v1alpha1\nkind: Backup\n"},
	} {
		dir := written(t, checkout(t), backup)
		applied(t, dir, Version("Backup", "v1"), promoted("Backup", "v1"))
		if c.file != "" {
			edit(t, dir, c.file, "", c.text)
			c.change = retired("Backup", "v1alpha1")
		}
		before := contents(t, dir)
		if err := change(t.Context(), io.Discard, dir, "changed", c.change); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if !maps.Equal(contents(t, dir), before) {
			t.Errorf("%s: files were changed", want)
		}
	}
}

func TestPromoteAndRetirePutFilesBack(t *testing.T) {
	t.Setenv("CONTROLLER_GEN", "false")
	dir := written(t, checkout(t), backup)
	applied(t, dir, Version("Backup", "v1"))
	edit(t, dir, "api/v1alpha1/zz_generated.deepcopy.go", "", "package v1alpha1\n")
	for _, step := range []Addition{promoted("Backup", "v1"), retired("Backup", "v1alpha1")} {
		before := contents(t, dir)
		if err := change(t.Context(), io.Discard, dir, "changed", step); err == nil || !strings.Contains(err.Error(), "nothing was changed") {
			t.Errorf("got %v", err)
		}
		if !maps.Equal(contents(t, dir), before) {
			t.Error("files were changed")
		}
		applied(t, dir, step)
	}
}

func TestCompileErrorsNamesEveryPlaceOnce(t *testing.T) {
	dir := t.TempDir()
	edit(t, dir, "go.mod", "", "module a.io/a\n")
	edit(t, dir, "low/low.go", "", "package low\n\ntype Spec struct{}\n\nvar _ = Spec{}.Size\n")
	edit(t, dir, "high/high.go", "", "package high\n\nimport \"a.io/a/low\"\n\nvar _ = low.Spec{}.Size\n")
	got, err := newProject(dir).compileErrors(t.Context())
	must(t, err)
	if !regexp.MustCompile(`^high/high.go:5:.*Size.*\nlow/low.go:5:.*Size.*$`).MatchString(strings.Join(got, "\n")) {
		t.Errorf("got %q", got)
	}
}
