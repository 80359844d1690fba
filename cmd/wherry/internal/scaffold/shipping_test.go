// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

var shipping = flag.Bool("shipping", false, "run TestShipping")

// TestShipping gives a project to the real kubectl, helm and kubebuilder.
func TestShipping(t *testing.T) {
	if !*shipping {
		t.Skip("needs -shipping, and kubectl, helm and openssl in PATH; it compiles kubebuilder and takes minutes")
	}
	must(t, checkTools("kubectl", "helm", "openssl"))
	dir := t.TempDir()
	run := func(t *testing.T, name string, args ...string) string {
		t.Helper()
		out, err := tool.Run(t.Context(), dir, name, args...)
		t.Log(out)
		must(t, err)
		return out
	}
	must(t, New(t.Context(), io.Discard, checkout(t), dir, backup))
	for _, add := range []Addition{Kind("Restore", "", "", true), Webhook("Restore"), Version("Restore", "v1")} {
		must(t, Add(t.Context(), io.Discard, dir, add))
	}
	// The versions must differ, or they would need no webhook.
	edit(t, dir, "api/v1/restore_conversion.go", "return copyFields(hub, obj)", `defer func() { obj.Spec.Description += " in v1" }(); return copyFields(hub, obj)`)
	// A pod template has metadata of its own, and makes the CRD too large for a client-side apply.
	for _, name := range []string{"api/v1alpha1/restore_types.go", "api/v1/restore_types.go"} {
		edit(t, dir, name, "import (", "import (\ncorev1 \"k8s.io/api/core/v1\"")
		edit(t, dir, name, "RestoreSpec struct {", "RestoreSpec struct {\nPod *corev1.PodTemplateSpec `json:\"pod,omitempty\"`")
	}
	edit(t, dir, "config/samples/storage_v1_restore.yaml", "spec:", "spec:\n  pod: {metadata: {labels: {a: b}}, spec: {containers: []}}")
	// Helm must not take this default for a template.
	edit(t, dir, "api/v1alpha1/backup_types.go", "BackupSpec struct {",
		"BackupSpec struct {\n// +kubebuilder:default=\"{{ range .Alerts }}{{ .Name }}{{ end }}\"\nAlert string `json:\"alert,omitempty\"`\n")
	run(t, "make", "chart", "CONFIG=config/cert-manager")
	must(t, os.Rename(filepath.Join(dir, "dist/chart"), filepath.Join(dir, "dist/cert-manager")))
	run(t, "make", "chart")
	run(t, "helm", "lint", "--strict", "dist/chart", "dist/cert-manager")
	run(t, "go", "build", "-o", "bin/manager", "./cmd")
	server := run(t, "go", "run", "github.com/wherry-dev/wherry/test/envtest/build")
	scripts, err := filepath.Abs("testdata")
	must(t, err)

	for _, c := range []struct{ name, script, namespace, install, remove string }{
		{"installer", "ship.sh", "backup-system", "make install deploy", "make undeploy"},
		{"chart", "ship.sh", "other",
			"helm upgrade --install any dist/chart -n other --create-namespace --wait --set manager.args={--zap-log-level=debug}", "helm uninstall any -n other"},
		{"chart for two namespaces", "namespaces.sh", "other",
			"helm upgrade --install any dist/cert-manager -n other --create-namespace --set watchNamespaces={123,no}", "helm uninstall any -n other"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("NO_PROXY", ".svc,10.0.0.0/24")
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			must(t, err)
			_, port, _ := net.SplitHostPort(listener.Addr().String())
			must(t, listener.Close())
			run(t, server, "--storage=memory", "--cluster", "--service="+c.namespace+"/backup-webhook-service="+port,
				"exec", "--", "sh", filepath.Join(scripts, c.script), c.namespace, port, c.install, c.remove)
		})
	}

	t.Run("kinds of Kubernetes", func(t *testing.T) {
		var served []string
		for line := range strings.Lines(run(t, server, "--storage=memory", "exec", "--", "kubectl", "api-resources", "--verbs=watch", "--no-headers")) {
			columns := strings.Fields(line) // the short names may be missing
			served = append(served, strings.Join(append(columns[:1], columns[len(columns)-3:]...), " "))
		}
		for _, k := range builtins() {
			if want := fmt.Sprintln(k.Plural, path.Join(k.group, k.Version), k.namespaced, k.Kind); !slices.Contains(served, strings.TrimSpace(want)) {
				t.Errorf("the server has no resource %s", want)
			}
		}
	})

	t.Run("kubebuilder", func(t *testing.T) {
		edit(t, dir, "Makefile", "\nhelp:", "\nkubebuilder:\n\tgo run sigs.k8s.io/kubebuilder/v4@v4.16.0 $(ARGS) 2>&1\nhelp:")
		for _, args := range []string{
			"create api --group storage --version v1 --kind Vault --resource --controller",
			"create webhook --group storage --version v1 --kind Vault --defaulting --programmatic-validation",
			"edit --plugins helm/v2-alpha",
		} {
			if said := run(t, "make", "kubebuilder", "ARGS="+args); strings.Contains(said, "ERRO") {
				t.Errorf("kubebuilder %s reports an error", args)
			}
		}
		must(t, Add(t.Context(), io.Discard, dir, Version("Vault", "v2")))
		run(t, "go", "test", "-vet=off", "-run=TestVaultConversion", "./test/e2e")
	})
}
