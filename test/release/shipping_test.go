// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

var withKubebuilder = flag.Bool("kubebuilder", false, "have TestShipping compile kubebuilder, and try its commands")

// A project can be installed and upgraded with the real kubectl and helm. The test builds two
// releases, of which the second adds an API version. The scripts in testdata/shipping install them,
// each on a new cluster, and contain the checks.
func TestShipping(t *testing.T) {
	if testing.Short() {
		t.Skip("installing a project in four ways takes a minute or more, and needs kubectl, helm and openssl")
	}
	t.Parallel()

	term := newTerminal(t)
	term.env = append(term.env, "NO_PROXY=.svc,240.0.0.0/16")
	makeReleases(t, term)
	server := lastLine(term.mustRun(t, "go run github.com/wherry-dev/wherry/test/envtest/build"))
	scriptDir := filepath.Join(repoRoot(t), "test", "release", "testdata", "shipping")

	t.Run("install", func(t *testing.T) {
		for _, test := range []struct{ script, tool, namespace, project string }{
			// This script promotes the new version in a third release, so it works on a copy.
			{script: "certificates.sh", tool: "make", namespace: "backup-system", project: "copy"},
			{script: "ship.sh", tool: "make", namespace: "backup-system", project: "backup"},
			{script: "ship.sh", tool: "helm", namespace: "other", project: "backup"},
			{script: "namespaces.sh", tool: "helm", namespace: "other", project: "backup"},
		} {
			t.Run(test.script+" "+test.tool, func(t *testing.T) {
				t.Parallel()
				webhookPort := freePort(t)
				inNewCluster := fmt.Sprintf(
					"'%s' --storage=memory --cluster --service=%s/backup-webhook-service=%s exec -- ",
					server, test.namespace, webhookPort)
				runScript := fmt.Sprintf("sh '%s' %s %s %s '%s'",
					filepath.Join(scriptDir, test.script), test.namespace, webhookPort, test.tool, t.TempDir())

				term.mustRun(t, "cd ../"+test.project+"\n"+inNewCluster+runScript)
			})
		}
	})

	if *withKubebuilder {
		t.Run("kubebuilder", func(t *testing.T) { checkKubebuilderCommands(t, term) })
	}
}

// makeReleases creates a project, packages two releases into bin/1 and bin/2, and copies the
// project to ../copy. It leaves the terminal in the project's directory.
func makeReleases(t *testing.T, term *terminal) {
	term.runAndKeepState(t, `go -C wherry/cmd/wherry install
export PATH="$GOBIN:$PATH"
wherry new backup --module github.com/you/backup --group storage.acme.io --kind Backup --webhooks=true
cd backup
wherry add kind Restore
`)
	project := filepath.Join(term.home, "backup")

	// A pod template has metadata of its own, and makes the CRD too large for a client-side apply.
	restoreTypes := filepath.Join(project, "api/v1alpha1/restore_types.go")
	insertAfter(t, restoreTypes, "import (", "\ncorev1 \"k8s.io/api/core/v1\"")
	insertAfter(t, restoreTypes, "RestoreSpec struct {", "\nPod *corev1.PodTemplateSpec `json:\"pod,omitempty\"`")
	// Helm must not take this default for a template.
	insertAfter(t, filepath.Join(project, "api/v1alpha1/backup_types.go"), "BackupSpec struct {",
		"\n// +kubebuilder:default=\"{{ range .Alerts }}{{ .Name }}{{ end }}\"\n"+
			"Alert string `json:\"alert,omitempty\"`\n")
	term.mustRun(t, "wherry add webhook Restore")
	output := packageRelease(t, term, "bin/1")
	contains(t, output, "warning: CustomResourceDefinition restores.storage.acme.io", "--server-side")

	term.mustRun(t, "wherry add version Restore v1")
	// The versions must differ, or they would need no webhook.
	insertBefore(t, filepath.Join(project, "api/v1/restore_conversion.go"), "return copyFields(hub, obj)",
		`defer func() { obj.Spec.Description += " in v1" }(); `)
	insertAfter(t, filepath.Join(project, "config/samples/storage_v1_restore.yaml"), "spec:",
		"\n  pod: {metadata: {labels: {a: b}}, spec: {containers: []}}")
	packageRelease(t, term, "bin/2")

	term.mustRun(t, "helm lint --strict bin/2/chart bin/2/cert-manager; go build -o bin/manager ./cmd; cp -R . ../copy")
}

// packageRelease writes the CRDs, and the installer and chart with and without cert-manager, into a
// directory bin/TAG. It returns the output of make, whose -o flag skips the target "generate".
func packageRelease(t *testing.T, term *terminal, dir string) string {
	return term.mustRun(t, "to="+dir+`; mkdir -p $to
make -o generate chart CONFIG=config/cert-manager IMG=backup:${to#bin/}
mv dist/chart $to/cert-manager; mv dist/install.yaml $to/cert-manager.yaml
make -o generate chart IMG=backup:${to#bin/}; mv dist/chart dist/install.yaml $to
cp -R config/crd/bases $to`)
}

// checkKubebuilderCommands checks that kubebuilder can extend the project, and that wherry can then
// add a version to kubebuilder's kind.
func checkKubebuilderCommands(t *testing.T, term *terminal) {
	for _, args := range []string{
		"create api --group storage --version v1 --kind Vault --resource --controller",
		"create webhook --group storage --version v1 --kind Vault --defaulting --programmatic-validation",
		"edit --plugins helm/v2-alpha",
	} {
		output := term.mustRun(t, "go run sigs.k8s.io/kubebuilder/v4@v4.16.0 "+args)
		if strings.Contains(output, "ERRO") {
			t.Errorf("kubebuilder %s reports an error:\n%s", args, output)
		}
	}

	term.mustRun(t, "wherry add version Vault v2; go test -vet=off -run=TestVaultConversion ./test/e2e")
}
