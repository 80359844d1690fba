// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"flag"
	"path/filepath"
	"strings"
	"testing"
)

var upgradeFrom = flag.String("upgrade-from", "71265eb", "the releases for TestUpgradeScaffold, such as 6849005,64172a7,fc9f192")

var testBefore = flag.Bool("test-before-merge", false, "have TestUpgradeScaffold also test the old scaffold with this Wherry")

// TestUpgradeScaffold upgrades a project that a released command has written, with a second kind, a second version and edits.
func TestUpgradeScaffold(t *testing.T) {
	if testing.Short() {
		t.Skip("building and testing a project takes a minute, and needs kubectl")
	}
	t.Parallel()
	repo, err := top(t.Context())
	must(t, err)
	for release := range strings.SplitSeq(*upgradeFrom, ",") {
		t.Run(release, func(t *testing.T) {
			r := newReader(t, repo)
			writeReleasedProject(t, r, release)
			if *testBefore {
				contains(t, r.do(t, "wherry upgrade; make test; git checkout ."), "ok  \texample.com/backup/test/e2e")
			}
			checkUpgrade(t, r)
			checkWebhookRemoval(t, r)
		})
	}
}

// newReleasedProject writes a project with the command of a release, and leaves the reader in its
// directory, with today's command in PATH.
func newReleasedProject(t *testing.T, r *reader, release string) {
	r.run(t, step{text: `mkdir released && git -C wherry archive ` + release + ` | tar -x -C released
old=$(go -C released list -m)
grep -rlIF "$old" released | OLD="$old" NEW=` + root + ` xargs perl -pi -e 's/\Q$ENV{OLD}\E/$ENV{NEW}/g'
go -C released/cmd/wherry build -o "$PWD/released-wherry" .
go -C wherry/cmd/wherry install
export PATH="$GOBIN:$PATH"
./released-wherry new backup --module example.com/backup --group storage.example.com --kind Backup
cd backup
`})
}

// writeReleasedProject commits a project with its edits, and leaves the reader in its directory.
func writeReleasedProject(t *testing.T, r *reader, release string) {
	newReleasedProject(t, r, release)
	r.run(t, step{text: "../released-wherry add kind Restore\n../released-wherry add version Restore v1\n"})
	for _, edit := range []struct{ name, old, with string }{
		{"Makefile", "\nlint:", "\nhello:\n\t@echo mine\n\nlint:"},
		{"config/webhook/kustomization.yaml", "- manifests.yaml\n", "- manifests.yaml\n- mine.yaml\n"},
		{"cmd/main.go", "15*time.Minute", "45*time.Minute"},
		{"config/manager/manager.yaml", "capabilities: {drop: [ALL]}", "capabilities: {drop: [ALL]} # mine"},
		{"api/v1alpha1/backup_types.go", "BackupSpec struct {", "BackupSpec struct {\n\tMine string `json:\"mine,omitempty\"`"},
	} {
		replaceIn(t, filepath.Join(r.folder(t), edit.name), edit.old, edit.with)
	}
	write(t, filepath.Join(r.folder(t), "config/webhook/mine.yaml"), handWrittenWebhook)
	r.run(t, step{text: "git grep -l 128Mi | xargs perl -pi -e s/128Mi/512Mi/\n"}) // as an editor does, in hack/scaffold.txtar too
	mustGit(t, r.folder(t), "add", "--all")
	mustGit(t, r.folder(t), "commit", "--quiet", "--message", "Make it mine")
}

func checkUpgrade(t *testing.T, r *reader) {
	said := r.do(t, "wherry upgrade --scaffold")
	t.Log(said)
	lacks(t, said, "warning: config/", "warning: the markers")
	contains(t, said, "It builds.")
	contains(t, r.do(t, "git log -1 --format=%s"), "Make it mine")
	own := r.do(t, "git status --porcelain api internal config/samples test ':!test/e2e/e2e_test.go' ':!*/zz_generated*'")
	if own != "" {
		t.Errorf("the user's own code was changed:\n%s", own)
	}
	contains(t, r.do(t, "cat Makefile cmd/main.go config/manager/manager.yaml"),
		"@echo mine", "45*time.Minute", "# mine", "memory: 512Mi", "--dry-run=server", `"shutdown-delay"`, "PodDisruptionBudget",
		"$(NAMESPACE_TOOL) apply", "$(NAMESPACE_TOOL) delete", "client-go/plugin/pkg/client/auth")

	if changed := r.do(t, "git status --porcelain .github/workflows/release.yml .golangci.yml"); changed != "" {
		t.Errorf("the upgrade must neither add nor change these files:\n%s", changed)
	}

	rights := []string{"- mutatingwebhookconfigurations", "- validatingwebhookconfigurations", "- customresourcedefinitions"}
	contains(t, r.do(t, "make -s render"), append(rights, "backup-backup-viewer-role", "backup-restore-viewer-role")...)
	withCertManager := r.do(t, "make -s render CONFIG=config/cert-manager")
	for _, right := range rights {
		if strings.Contains(withCertManager, right) {
			t.Errorf("with cert-manager, a role still has %q", right)
		}
	}
	// The upgrade has generated and compiled. TestFaults is slow, and uses neither cmd/main.go nor the manifests that were merged.
	contains(t, r.do(t, "go test -vet=off -skip=TestFaults ./test/e2e"), "ok  \texample.com/backup/test/e2e")

	// After a clean merge, no fix may be reported as missing.
	mustGit(t, r.folder(t), "add", "--all")
	mustGit(t, r.folder(t), "commit", "--quiet", "--message", "Upgrade")
	contains(t, r.do(t, "wherry upgrade --scaffold"), "The scaffold is up to date.")
}

// handWrittenWebhook has no rules, so it is never called.
const handWrittenWebhook = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: mine}
webhooks:
- {name: mine.example.com, admissionReviewVersions: [v1], sideEffects: None, clientConfig: {url: "https://127.0.0.1:0"}}
`

// checkWebhookRemoval shows that the upgraded Makefile drops the webhooks with their last marker.
func checkWebhookRemoval(t *testing.T, r *reader) {
	contains(t, r.do(t, "make -s render"), "mbackup-v1alpha1.kb.io", "vbackup-v1alpha1.kb.io")

	r.cut(t, "internal/webhook/v1alpha1/backup_webhook.go", linesWith("kubebuilder:webhook:"))
	rendered := r.do(t, "make -s generate render")
	lacks(t, rendered, ".kb.io")
	contains(t, rendered, "mine.example.com")
}
