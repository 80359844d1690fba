// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// exampleDir is a new project named operator, which has admission webhooks.
const exampleDir = "../../../../examples/operator"

// serviceLiteral is the name of the webhooks' Service in the example's cmd/main.go.
const serviceLiteral = `"operator-webhook-service"`

// mountedCertificatePatch makes the operator serve a mounted certificate instead of its own.
const mountedCertificatePatch = `
patches:
- target: {kind: Deployment}
  patch: |-
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --webhook-cert-path=/certs}`

// onlyConversionPatches replace the admission webhooks with a conversion webhook.
const onlyConversionPatches = `
patches:
- target: {kind: .*WebhookConfiguration}
  patch: '{$patch: delete, kind: any, metadata: {name: any}}'
- target: {kind: CustomResourceDefinition}
  patch: |-
    - op: add
      path: /spec/conversion
      value: {webhook: {clientConfig: {service: {name: operator-webhook-service, namespace: operator-system}}}}`

// outsideCertificatePatch takes the CA from a Certificate that is not in the manifests.
const outsideCertificatePatch = `
patches:
- target: {annotationSelector: cert-manager.io/inject-ca-from}
  patch: '{kind: any, metadata: {name: any, annotations: {cert-manager.io/inject-ca-from: operator-system/serving-cert}}}'`

// handWrittenYAML is a webhook configuration whose name contains that of a generated one.
const handWrittenYAML = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: operator-validation-extra}
webhooks:
- name: extra.example.com
  clientConfig: {service: {name: operator-webhook-service-extra, namespace: operator-system}}
---
apiVersion: v1
kind: Service
metadata: {name: operator-webhook-service-extra, namespace: operator-system}`

// An overlay that renames objects leaves the webhooks without a CA, so building the installer
// fails, and with it make deploy and make chart. No overlay whose webhooks work causes that.
func TestRenamedWebhooksAreRefused(t *testing.T) {
	t.Parallel()
	const inCode = ", but the operator's code has operator-webhook-service."

	tests := []struct {
		name     string
		overlay  string // a kustomization in config/overlay
		mainEdit edit   // a change to cmd/main.go
		want     string // a part of the error, or empty for none
	}{
		{
			name:    "prefix",
			overlay: "resources: [../default]\nnamePrefix: team-",
			want:    "The Service is named team-operator-webhook-service" + inCode,
		},
		{
			name:    "suffix",
			overlay: "resources: [../default]\nnameSuffix: -v2",
			want:    "The Service is named operator-webhook-service-v2" + inCode,
		},
		{
			name:    "prefix with only a conversion webhook",
			overlay: "resources: [../default]\nnamePrefix: team-" + onlyConversionPatches,
			want:    "The Service is named team-operator-webhook-service" + inCode,
		},
		{
			name:     "prefix in a program that mentions the kind Service",
			overlay:  "resources: [../default]\nnamePrefix: team-",
			mainEdit: edit{from: "logs.BindFlags(flags)", to: `_ = &corev1.Service{}`},
			want:     "The Service is named team-operator-webhook-service" + inCode,
		},
		{
			name:    "prefix with cert-manager",
			overlay: "resources: [../cert-manager]\nnamePrefix: team-",
			want:    "The Certificate is named team-operator-serving-cert, but the annotation",
		},

		{name: "no change", overlay: "resources: [../default]"},
		{name: "no change with cert-manager", overlay: "resources: [../cert-manager]"},
		{name: "outside Certificate whose name is a part of ours", overlay: "resources: [../cert-manager]" + outsideCertificatePatch},
		{name: "another namespace", overlay: "resources: [../default]\nnamespace: platform"},
		{name: "hand-written objects with longer names", overlay: "resources: [../default, hand-written.yaml]"},
		{name: "prefix without webhooks", overlay: "resources: [../crd, ../rbac, ../manager]\nnamePrefix: team-"},
		{name: "prefix with a mounted certificate", overlay: "resources: [../default]\nnamePrefix: team-" + mountedCertificatePatch},
		{
			name:     "prefix that the code has too",
			overlay:  "resources: [../default]\nnamePrefix: team-",
			mainEdit: edit{from: "operator-", to: "team-operator-"},
		},
		{
			name:     "prefix that the code reads from its environment",
			overlay:  "resources: [../default]\nnamePrefix: team-",
			mainEdit: edit{from: serviceLiteral, to: `os.Getenv("PREFIX") + ` + serviceLiteral},
		},
		{
			name:     "prefix that a flag can set",
			overlay:  "resources: [../default]\nnamePrefix: team-",
			mainEdit: edit{from: "logs.BindFlags(flags)", to: `flags.StringVar(&certificate.Service, "service", "", "")`},
		},
		{
			name:     "prefix that the code sets in a copy of the options",
			overlay:  "resources: [../default]\nnamePrefix: team-",
			mainEdit: edit{from: "logs.BindFlags(flags)", to: `own := certificate; own.Service = os.Getenv("SERVICE")`},
		},
		{
			name:     "prefix with a second set of options",
			overlay:  "resources: [../default]\nnamePrefix: team-",
			mainEdit: edit{from: "var certificate =", to: "var own = certs.Options{Service: name()}\nvar certificate ="},
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			project := buildExampleInstaller(t, test.overlay, test.mainEdit)

			var output strings.Builder
			err := CheckInstaller(&output, project, filepath.Join(project, InstallerFile))

			if test.want == "" {
				must(t, err)
				expect.Equal(t, "output", output.String(), "")
				return
			}
			if err == nil {
				t.Fatalf("got no error and the output %q, want an error with %q", output.String(), test.want)
			}
			expect.Contains(t, "cause in the error", err.Error(), test.want)
			expect.Contains(t, "remedy in the error", err.Error(), "Remove namePrefix and nameSuffix from the overlay")
		})
	}
}

// buildExampleInstaller copies the example, adds the overlay, and renders that as
// dist/install.yaml. It returns the directory of the copy.
func buildExampleInstaller(t *testing.T, overlay string, mainEdit edit) string {
	t.Helper()
	if testing.Short() {
		t.Skip("building an installer with kustomize is slow: make test-long runs it")
	}

	project := t.TempDir()
	for _, dir := range []string{"config", "hack"} {
		must(t, os.CopyFS(filepath.Join(project, dir), os.DirFS(filepath.Join(exampleDir, dir))))
	}
	makefile, err := os.ReadFile(filepath.Join(exampleDir, "Makefile"))
	must(t, err)
	mainGo, err := os.ReadFile(filepath.Join(exampleDir, "cmd", "main.go"))
	must(t, err)
	expect.Contains(t, "cmd/main.go", string(mainGo), mainEdit.from)

	files := folder{
		"Makefile":                          makefile,
		"cmd/main.go":                       []byte(strings.ReplaceAll(string(mainGo), mainEdit.from, mainEdit.to)),
		"config/overlay/kustomization.yaml": []byte(overlay),
		"config/overlay/hand-written.yaml":  []byte(handWrittenYAML),
	}
	must(t, files.write(project))

	render := exec.CommandContext(t.Context(), "make", "--silent", "--no-print-directory", "render", "CONFIG=config/overlay")
	render.Dir, render.Stderr = project, t.Output()
	rendered, err := render.Output()
	must(t, err)
	must(t, folder{"dist/install.yaml": rendered}.write(project))
	return project
}
