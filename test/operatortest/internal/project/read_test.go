// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// These tests read projects of a few lines, whose libraries are empty stubs. Nothing is compiled.
// TestMigratedOperator in test/release runs a real operator.

// projectFiles maps paths in a project to their contents. An empty text removes a file.
type projectFiles map[string]string

const (
	mainWithManager = `package main; import ctrl "sigs.k8s.io/controller-runtime"; func main() { ctrl.NewManager() }`
	mainOfTool      = `package main; import _ "sigs.k8s.io/controller-runtime"; func main() {}`
	usualFlags      = `; var _ = []string{"health-probe-bind-address", "metrics-bind-address"}`
	flagNames       = usualFlags + `; var _ = []string{"webhook-host", "webhook-port", "metrics-secure"}`
	structOfFlags   = "package main; type cli struct{ " +
		"WebhookHost, WebhookPort, HealthProbeBindAddress, MetricsBindAddress, MetricsSecure string }"
	renderRule    = "render:\n\t@cat rendered.yaml\n"
	computedFlags = `; var _ = []string{server + "-bind-address", "webhook-" + key, fmt.Sprintf("%s-secure", server)}`
)

// inOwnNamespace is the operator's Deployment in the namespace "own".
var inOwnNamespace = strings.Replace(deploymentWith("{name: manager}"), "name: operator", "name: operator, namespace: own", 1)

// deploymentWith returns a Deployment whose pod has the given containers, in YAML's flow style.
func deploymentWith(containers string) string {
	return "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: operator}\nspec: {template: {spec: {containers: [" + containers + "]}}}\n"
}

// newStubProject writes a migrated project without a main package, changes it, and returns its
// directory. Its bin/kustomize prints rendered.yaml.
func newStubProject(t *testing.T, changes projectFiles) string {
	t.Helper()
	files := projectFiles{
		"go.mod": "module example.org/op\ngo 1.26\n" +
			"require (\n" + controllerRuntime + " v0.0.0\n" + wherry + " v0.0.0\nexample.org/library v0.0.0\n)\n" +
			"replace " + controllerRuntime + " => ./stubs/runtime\n" +
			"replace " + wherry + " => ./stubs/wherry\n" +
			"replace example.org/library => ./stubs/library\n",
		"stubs/runtime/go.mod":                 "module " + controllerRuntime,
		"stubs/runtime/x.go":                   `package controllerruntime; import _ "` + controllerRuntime + `/pkg/manager"`,
		"stubs/runtime/pkg/manager/x.go":       `package manager; import _ "` + wherry + `/manager"`,
		"stubs/wherry/go.mod":                  "module " + wherry,
		"stubs/wherry/manager/x.go":            `package manager; import _ "` + wherry + `/internal/testbuild"`,
		"stubs/wherry/internal/testbuild/x.go": "package testbuild",
		"stubs/library/go.mod":                 "module example.org/library",
		"Makefile":                             "manifests:\n",
		"bin/kustomize":                        "#!/bin/sh\ncat rendered.yaml\n",
		"config/default/kustomization.yaml":    "resources: []",
		"rendered.yaml":                        deploymentWith("{name: manager}"),
	}
	maps.Copy(files, changes)

	dir := t.TempDir()
	for name, text := range files {
		if text != "" {
			path := filepath.Join(dir, name)
			harness.Must(t, os.MkdirAll(filepath.Dir(path), 0o700))
			harness.Must(t, os.WriteFile(path, []byte(text), 0o700))
		}
	}
	return dir
}

// A project that takes the flags for its addresses is run with them, as in earlier releases. In any
// other project, the rehearsal finds the operator's main package.
func TestHowAProjectIsRun(t *testing.T) {
	t.Setenv("GOWORK", "") // one case has a go.work
	const withFlags = ""   // the project does not count as migrated
	for _, tc := range []struct {
		name     string
		files    projectFiles
		wantMain string
	}{
		{
			name:     "render target and flags",
			files:    projectFiles{"Makefile": renderRule, "cmd/main.go": mainWithManager + flagNames},
			wantMain: withFlags,
		},
		{
			name:     "render target in an included file",
			files:    projectFiles{"Makefile": "include own.mk\n", "own.mk": renderRule, "cmd/main.go": mainWithManager + flagNames},
			wantMain: withFlags,
		},
		{
			name: "render target whose optional step has none",
			files: projectFiles{
				"Makefile":       renderRule + "\t@$(MAKE) -s -C extra render || true\n",
				"extra/Makefile": "other:\n",
				"cmd/main.go":    mainWithManager + flagNames,
			},
			wantMain: withFlags,
		},
		{
			name: "flags in a library",
			files: projectFiles{
				"Makefile":           renderRule,
				"cmd/main.go":        mainWithManager,
				"cmd/flags.go":       `package main; import _ "example.org/library"`,
				"stubs/library/x.go": "package library" + flagNames,
			},
			wantMain: withFlags,
		},
		{
			name: "flags, but not migrated",
			files: projectFiles{
				"Makefile":                       renderRule,
				"cmd/main.go":                    mainWithManager + flagNames,
				"stubs/runtime/pkg/manager/x.go": "package manager",
			},
			wantMain: withFlags,
		},
		{
			name: "scaffold whose flags have computed names",
			files: projectFiles{
				"Makefile":            renderRule,
				"hack/scaffold.txtar": "packed",
				"cmd/main.go":         `package main; import _ "` + wherry + `/manager"; func main() {}`,
			},
			wantMain: withFlags,
		},
		{
			name: "flags with computed names, and webhooks without cert-manager",
			files: projectFiles{
				"Makefile":      renderRule,
				"cmd/main.go":   mainWithManager + computedFlags,
				"rendered.yaml": operatorWithService + webhookWith(""),
			},
			wantMain: "cmd/main.go",
		},
		{
			name: "flags with computed names, but not migrated",
			files: projectFiles{
				"Makefile":                       renderRule,
				"cmd/main.go":                    mainWithManager + computedFlags,
				"stubs/runtime/pkg/manager/x.go": "package manager",
			},
			wantMain: withFlags,
		},
		{
			name: "flags with computed names, and an older Wherry",
			files: projectFiles{
				"Makefile":                  renderRule,
				"cmd/main.go":               mainWithManager + computedFlags,
				"stubs/wherry/manager/x.go": "package manager",
			},
			wantMain: withFlags,
		},
		{
			name: "cmd as a module of a workspace",
			files: projectFiles{
				"Makefile":     renderRule,
				"go.work":      "go 1.26\nuse .\nuse ./cmd\n",
				"api/types.go": "package api",
				"cmd/go.mod":   "module example.org/op/cmd\ngo 1.26\n",
				"cmd/main.go":  mainWithManager,
				"cmd/flags.go": "package main" + flagNames,
			},
			wantMain: withFlags,
		},
		{
			name: "flags from the fields of a struct",
			files: projectFiles{
				"Makefile":    renderRule,
				"cmd/main.go": mainWithManager,
				"cmd/cli.go":  structOfFlags,
			},
			wantMain: withFlags,
		},
		{
			name: "flags from the fields of a struct, of which one is logged",
			files: projectFiles{
				"Makefile":    renderRule,
				"cmd/main.go": mainWithManager + `; func init() { log.Info("starting", "health-probe-bind-address", address) }`,
				"cmd/cli.go":  structOfFlags,
			},
			wantMain: withFlags,
		},
		{
			name: "kubebuilder's flags, and settings for the webhooks",
			files: projectFiles{
				"Makefile":        renderRule,
				"cmd/main.go":     mainWithManager + usualFlags + `; var _ = "metrics-secure"`,
				"cmd/flags.go":    `package main; func init() { flag.StringVar(&probeAddr, "health-probe-bind-address", ":8081", "") }`,
				"cmd/settings.go": "package main; type settings struct{ WebhookHost, WebhookPort string }",
			},
			wantMain: "cmd/main.go",
		},
		{
			name:     "main that ignores unknown flags",
			files:    projectFiles{"Makefile": renderRule, "cmd/main.go": mainWithManager + usualFlags + "; var UnknownFlags = true"},
			wantMain: withFlags,
		},
		{
			name: "library that only mentions unknown flags",
			files: projectFiles{
				"Makefile":           renderRule,
				"cmd/main.go":        mainWithManager + usualFlags,
				"cmd/library.go":     `package main; import _ "example.org/library"`,
				"stubs/library/x.go": "package library; var UnknownFlags = true",
			},
			wantMain: "cmd/main.go",
		},
		{
			name:     "render target, and no package to read",
			files:    projectFiles{"Makefile": renderRule},
			wantMain: withFlags,
		},
		{
			name:     "render target, and a go.mod that go list rejects",
			files:    projectFiles{"Makefile": renderRule, "go.mod": "invalid", "cmd/main.go": mainWithManager},
			wantMain: withFlags,
		},
		{
			name:     "script from which make would build a file named render",
			files:    projectFiles{"render.sh": "true", "cmd/main.go": mainWithManager + flagNames},
			wantMain: "cmd/main.go",
		},
		{
			name:     "flags without a render target",
			files:    projectFiles{"cmd/main.go": mainWithManager + flagNames},
			wantMain: "cmd/main.go",
		},
		{
			name:     "render target without flags",
			files:    projectFiles{"Makefile": renderRule, "config/default/kustomization.yaml": "", "cmd/main.go": mainWithManager},
			wantMain: "cmd/main.go",
		},
		{
			name:     "no Makefile, and main in the root",
			files:    projectFiles{"Makefile": "", "operator.go": mainWithManager},
			wantMain: "operator.go",
		},
		{
			name:     "Makefile with a rule for any target",
			files:    projectFiles{"Makefile": "%:\n\t@true\n", "main.go": mainWithManager},
			wantMain: "main.go",
		},
		{
			name: "manager in another package, and a tool in cmd",
			files: projectFiles{
				"cmd/main.go":          mainOfTool,
				"cmd/operator/main.go": `package main; import _ "example.org/op/run"; func main() {}`,
				"run/run.go":           `package run; import m "sigs.k8s.io/controller-runtime/pkg/manager"; var _ = m.New`,
			},
			wantMain: "cmd/operator/main.go",
		},
		{
			name: "two managers, of which the container names one",
			files: projectFiles{
				"cmd/agent/main.go":    mainWithManager,
				"cmd/operator/main.go": mainWithManager,
				"rendered.yaml":        deploymentWith("{name: manager, command: [/bin/operator]}"),
			},
			wantMain: "cmd/operator/main.go",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			m, err := Read(t.Context(), newStubProject(t, tc.files))

			harness.Must(t, err)
			expect.Equal(t, "main file of a migrated project", m.Layout.MigratedMain, tc.wantMain)
		})
	}
}

// One error has a list item for each obstacle, with its remedy.
func TestObstaclesOfAMigratedProject(t *testing.T) {
	const webhookWithoutItsCA = `---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: validation}
webhooks: [{name: a, clientConfig: {service: {namespace: default, name: webhooks}}}]
---
{apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {name: a}, spec: {dnsNames: [webhooks.default.svc]}}
`
	for _, tc := range []struct {
		name      string
		files     projectFiles
		wantItems []string // a part of each item
	}{
		{
			name: "four at once",
			files: projectFiles{
				"stubs/runtime/pkg/manager/x.go": "package manager",
				"cmd/a/main.go":                  mainWithManager,
				"cmd/b/main.go":                  mainWithManager,
				"rendered.yaml":                  deploymentWith("{name: a}, {name: b}") + webhookWithoutItsCA,
			},
			wantItems: []string{
				"run wherry migrate",
				"(example.org/op/cmd/a, example.org/op/cmd/b): move its main package to ./cmd",
				"add the annotation cert-manager.io/inject-ca-from",
				`containers ["a" "b"]: name its container "manager"`,
			},
		},
		{
			name:      "only a chart",
			files:     projectFiles{"main.go": mainWithManager, "config/default/kustomization.yaml": ""},
			wantItems: []string{"add a target render to the Makefile that prints the manifests, for example with helm template"},
		},
		{
			name:      "failing render target",
			files:     projectFiles{"main.go": mainWithManager, "Makefile": "render: absent\n"},
			wantItems: []string{"absent"},
		},
		{
			name:      "only a chart, and no helm",
			files:     projectFiles{"main.go": mainWithManager, "Makefile": brokenPipeline, "config/default/kustomization.yaml": ""},
			wantItems: []string{"absent-helm"},
		},
		{
			name:      "failing kustomize",
			files:     projectFiles{"main.go": mainWithManager, "bin/kustomize": "#!/bin/sh\nexit 1\n"},
			wantItems: []string{"run make manifests"},
		},
		{
			name:      "shell as the command",
			files:     projectFiles{"main.go": mainWithManager, "rendered.yaml": deploymentWith("{name: a, command: [/bin/sh, -c, x]}")},
			wantItems: []string{"whose command is the operator's binary"},
		},
		{
			name: "render target and kubebuilder's flags, but not migrated",
			files: projectFiles{
				"Makefile":                       renderRule,
				"cmd/main.go":                    mainWithManager + usualFlags + `; var _ = []string{"metrics-secure", "webhook-cert-path"}`,
				"stubs/runtime/pkg/manager/x.go": "package manager",
			},
			wantItems: []string{"run wherry migrate"},
		},
		{
			name:      "older Wherry",
			files:     projectFiles{"main.go": mainWithManager, "stubs/wherry/manager/x.go": "package manager"},
			wantItems: []string{"run wherry upgrade"},
		},
		{
			name:      "invalid go.mod, prerequisite and manifests",
			files:     projectFiles{"go.mod": "invalid", "test/prerequisites/a.yaml": "a: [", "rendered.yaml": "b: ["},
			wantItems: []string{"a.yaml", "make render must print only the manifests", "go.mod"},
		},
		{
			name:      "no workload",
			files:     projectFiles{"main.go": mainWithManager, "Makefile": renderRule, "rendered.yaml": "{apiVersion: v1, kind: Secret}"},
			wantItems: []string{"the manifests have no Deployment or DaemonSet"},
		},
		{
			name:      "no program",
			files:     projectFiles{"api/types.go": "package api"},
			wantItems: []string{"set Dir in operatortest.Options"},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := Read(t.Context(), newStubProject(t, tc.files))

			items := strings.Split(fmt.Sprint(err), "\n- ")[1:]
			if len(items) != len(tc.wantItems) {
				t.Fatalf("got %d items, want %d: %v", len(items), len(tc.wantItems), err)
			}
			for i, want := range tc.wantItems {
				expect.Contains(t, fmt.Sprint("item ", i+1), items[i], want)
			}
		})
	}
}

// The operator's container need not be named "manager" if the others are known to be sidecars.
func TestContainerOfAMigratedOperator(t *testing.T) {
	withDefault := strings.Replace(deploymentWith("{name: logs}, {name: own}"),
		"template: {", "template: {metadata: {annotations: {kubectl.kubernetes.io/default-container: own}}, ", 1)
	agent := "---\n" + strings.Replace(deploymentWith("{name: agent}"), "Deployment", "DaemonSet", 1)

	for _, tc := range []struct{ name, manifests, want string }{
		{name: "manager beside another", manifests: deploymentWith("{name: logs}, {name: manager}"), want: "manager"},
		{name: "beside kube-rbac-proxy", manifests: deploymentWith("{name: proxy, image: kube-rbac-proxy:v1}, {name: own}"), want: "own"},
		{name: "default container", manifests: withDefault, want: "own"},
		{name: "beside a node agent", manifests: deploymentWith("{name: own}") + agent, want: "own"},
		{name: "only a DaemonSet", manifests: agent, want: "agent"},
	} {
		objects, err := decode([]byte(tc.manifests))
		harness.Must(t, err)

		got, err := operatorContainer(objects)

		expect.ErrorIs(t, tc.name, err, nil)
		expect.Equal(t, tc.name, got, tc.want)
	}
}

// Only the operator's own program can have a second manager that is worth waiting for.
func TestSeveralManagers(t *testing.T) {
	for name, tc := range map[string]struct {
		files projectFiles
		want  bool
	}{
		"one":                 {files: projectFiles{"main.go": mainWithManager}},
		"one in each program": {files: projectFiles{"main.go": mainWithManager, "agent/main.go": mainWithManager}},
		"two in a file":       {files: projectFiles{"main.go": mainWithManager + "; var _ = ctrl.NewManager()"}, want: true},
		"two packages": {
			files: projectFiles{
				"main.go":        mainWithManager,
				"setup.go":       `package main; import _ "example.org/op/setup"`,
				"setup/setup.go": `package setup; import "sigs.k8s.io/controller-runtime/pkg/manager"; var _ = manager.New()`,
			},
			want: true,
		},
	} {
		p, err := Read(t.Context(), newStubProject(t, tc.files))

		harness.Must(t, err)
		expect.Equal(t, name, p.HasSeveralManagers, tc.want)
	}
}
