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

// TestShipping gives two releases of a project to the real kubectl and helm. The second release adds an API version.
// certificates.sh makes a third one, which promotes that version.
func TestShipping(t *testing.T) {
	if testing.Short() {
		t.Skip("installing a project in four ways takes a minute or more, and needs kubectl, helm and openssl")
	}
	t.Parallel()
	repo, err := top(t.Context())
	must(t, err)
	r := newReader(t, repo)
	r.env = append(r.env, "NO_PROXY=.svc,10.0.0.0/24")
	makeReleases(t, r)
	lines := strings.Split(r.do(t, "go run github.com/wherry-dev/wherry/test/envtest/build"), "\n")
	server := lines[len(lines)-1]

	t.Run("install", func(t *testing.T) {
		for _, c := range []struct{ script, tool, namespace, project string }{
			{"certificates.sh", "make", "backup-system", "copy"},
			{"ship.sh", "make", "backup-system", "backup"},
			{"ship.sh", "helm", "other", "backup"},
			{"namespaces.sh", "helm", "other", "backup"},
		} {
			t.Run(c.script+" "+c.tool, func(t *testing.T) {
				t.Parallel()
				port, script := freePort(t), filepath.Join(repo, "test", "release", "testdata", "shipping", c.script)
				r.do(t, "cd ../"+c.project+"\n"+fmt.Sprintf(
					"'%s' --storage=memory --cluster --service=%s/backup-webhook-service=%s exec -- sh '%s' %[2]s %[3]s %[5]s '%s'",
					server, c.namespace, port, script, c.tool, t.TempDir()))
			})
		}
	})
	if *withKubebuilder {
		t.Run("kubebuilder", func(t *testing.T) { tryKubebuilder(t, r) })
	}
}

// makeReleases writes a project, and leaves the reader in its folder. The folders bin/1 and bin/2 get the installers and the charts of
// each release. The folder ../copy gets a copy of the project, for a script that changes it.
func makeReleases(t *testing.T, r *reader) {
	r.run(t, step{text: `go -C wherry/cmd/wherry install
export PATH="$GOBIN:$PATH"
wherry new backup --module github.com/you/backup --group storage.acme.io --kind Backup
cd backup
wherry add kind Restore
`})
	edit := func(name, old, with string) {
		name = filepath.Join(r.home, "backup", name)
		contains(t, read(t, name), old)
		write(t, name, strings.Replace(read(t, name), old, with, 1))
	}
	release := func(folder string) string {
		return r.do(t, "to="+folder+`; mkdir -p $to
make -o generate chart CONFIG=config/cert-manager IMG=backup:${to#bin/}
mv dist/chart $to/cert-manager; mv dist/install.yaml $to/cert-manager.yaml
make -o generate chart IMG=backup:${to#bin/}; mv dist/chart dist/install.yaml $to
cp -R config/crd/bases $to`)
	}
	// A pod template has metadata of its own, and makes the CRD too large for a client-side apply.
	edit("api/v1alpha1/restore_types.go", "import (", "import (\ncorev1 \"k8s.io/api/core/v1\"")
	edit("api/v1alpha1/restore_types.go", "RestoreSpec struct {", "RestoreSpec struct {\nPod *corev1.PodTemplateSpec `json:\"pod,omitempty\"`")
	// Helm must not take this default for a template.
	edit("api/v1alpha1/backup_types.go", "BackupSpec struct {",
		"BackupSpec struct {\n// +kubebuilder:default=\"{{ range .Alerts }}{{ .Name }}{{ end }}\"\nAlert string `json:\"alert,omitempty\"`\n")
	r.do(t, "wherry add webhook Restore")
	contains(t, release("bin/1"), "warning: CustomResourceDefinition restores.storage.acme.io", "--server-side")

	r.do(t, "wherry add version Restore v1")
	// The versions must differ, or they would need no webhook.
	edit("api/v1/restore_conversion.go", "return copyFields(hub, obj)",
		`defer func() { obj.Spec.Description += " in v1" }(); return copyFields(hub, obj)`)
	edit("config/samples/storage_v1_restore.yaml", "spec:", "spec:\n  pod: {metadata: {labels: {a: b}}, spec: {containers: []}}")
	release("bin/2")
	r.do(t, "helm lint --strict bin/2/chart bin/2/cert-manager; go build -o bin/manager ./cmd; cp -R . ../copy")
}

func tryKubebuilder(t *testing.T, r *reader) {
	for _, args := range []string{
		"create api --group storage --version v1 --kind Vault --resource --controller",
		"create webhook --group storage --version v1 --kind Vault --defaulting --programmatic-validation",
		"edit --plugins helm/v2-alpha",
	} {
		said := r.do(t, "go run sigs.k8s.io/kubebuilder/v4@v4.16.0 "+args)
		if strings.Contains(said, "ERRO") {
			t.Errorf("kubebuilder %s reports an error:\n%s", args, said)
		}
	}
	r.do(t, "wherry add version Vault v2; go test -vet=off -run=TestVaultConversion ./test/e2e")
}
