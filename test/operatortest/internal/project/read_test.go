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
	renderRule      = "render:\n\t@cat rendered.yaml\n"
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
			"require (\n" + controllerRuntime + " v0.0.0\n" + wherry + " v0.0.0\n)\n" +
			"replace " + controllerRuntime + " => ./stubs/runtime\n" +
			"replace " + wherry + " => ./stubs/wherry\n",
		"stubs/runtime/go.mod":                 "module " + controllerRuntime,
		"stubs/runtime/x.go":                   `package controllerruntime; import _ "` + controllerRuntime + `/pkg/manager"`,
		"stubs/runtime/pkg/manager/x.go":       `package manager; import _ "` + wherry + `/manager"`,
		"stubs/wherry/go.mod":                  "module " + wherry,
		"stubs/wherry/manager/x.go":            `package manager; import _ "` + wherry + `/internal/testbuild"`,
		"stubs/wherry/internal/testbuild/x.go": "package testbuild",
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

// The main package is the one in Options.Main, the only candidate, or one that a convention names.
func TestMainPackage(t *testing.T) {
	t.Setenv("GOWORK", "") // one case has a go.work
	for name, tc := range map[string]struct {
		files               projectFiles
		main, want, wantErr string
	}{
		"cmd":         {files: projectFiles{"cmd/main.go": mainWithManager, "main.go": mainOfTool}, want: "cmd/main.go"},
		"no Makefile": {files: projectFiles{"Makefile": "", "operator.go": mainWithManager}, want: "operator.go"},
		"the only one with a manager": {
			files: projectFiles{"cmd/main.go": "package main; func main() {}", "cmd/a/main.go": mainWithManager},
			want:  "cmd/a/main.go",
		},
		"cmd as a module of a workspace": {
			files: projectFiles{
				"go.work":      "go 1.26\nuse .\nuse ./cmd\n",
				"api/types.go": "package api",
				"cmd/go.mod":   "module example.org/op/cmd\ngo 1.26\n",
				"cmd/main.go":  mainWithManager,
			},
			want: "cmd/main.go",
		},
		"named by the command": {
			files: projectFiles{
				"cmd/main.go":          mainOfTool,
				"cmd/operator/main.go": mainWithManager,
				"rendered.yaml":        deploymentWith("{name: manager, command: [/bin/operator]}"),
			},
			want: "cmd/operator/main.go",
		},
		"named like the container": {
			files: projectFiles{"cmd/cli/main.go": mainOfTool, "cmd/manager/main.go": mainWithManager},
			want:  "cmd/manager/main.go",
		},
		"ambiguous": {
			files:   projectFiles{"cmd/a/main.go": mainWithManager, "cmd/b/main.go": mainOfTool},
			wantErr: `set Main in operatortest.Options to one of ["./cmd/a" "./cmd/b"]`,
		},
		"option": {
			files: projectFiles{"cmd/main.go": mainOfTool, "cmd/a/a.go": mainWithManager},
			main:  "./cmd/a", want: "cmd/a/a.go",
		},
		"misspelt option": {files: projectFiles{"main.go": mainWithManager}, main: "cmd/b", wantErr: "set Main in operatortest.Options"},
		"missing module": {
			files:   projectFiles{"main.go": `package main; import _ "example.org/op/absent"`},
			wantErr: "example.org/op/absent",
		},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := Read(t.Context(), newStubProject(t, tc.files), Options{Main: tc.main})

			if tc.wantErr != "" {
				expect.Contains(t, "error", fmt.Sprint(err), tc.wantErr)
				return
			}
			harness.Must(t, err)
			expect.Equal(t, "main file", p.Layout.Main, tc.want)
		})
	}
}

// Only the files of wherry new make a project count as generated, whatever its targets and flags are.
func TestLayout(t *testing.T) {
	for file, wantMigrated := range map[string]bool{"hack/scaffold.txtar": false, "hack/make/update-webhooks.sh": false, "hack/a.sh": true} {
		dir := newStubProject(t, projectFiles{file: "a", "Makefile": renderRule, "cmd/main.go": mainWithManager})

		p, err := Read(t.Context(), dir, Options{})

		harness.Must(t, err)
		expect.Equal(t, "is migrated with "+file, p.Layout.IsMigrated, wantMigrated)
	}
}

// The words of a wrapper are not passed to a generated operator, but its own flags are.
func TestWrapperAroundTheOperator(t *testing.T) {
	p, err := Parse(t.TempDir(), []byte(deploymentWith("{name: manager, command: [/tini, --, /manager, --leader-elect]}")))

	harness.Must(t, err)
	expect.Equal(t, "command", p.Pod.Container.Command, []string{"/manager", "--leader-elect"})
}

// A test cannot read a script, but a generated operator has no subcommand and so needs only its args.
func TestScriptAroundAGeneratedOperator(t *testing.T) {
	dir := newStubProject(t, projectFiles{"hack/scaffold.txtar": "a"})
	const container = `{name: manager, command: [sh, -c, '. /etc/secrets && exec /manager "$@"', --], args: [--leader-elect]}`

	p, err := Parse(dir, []byte(deploymentWith(container)))

	harness.Must(t, err)
	expect.Equal(t, "words of the command", len(p.Pod.Container.Command), 0)
	expect.Equal(t, "args", p.Pod.Container.Args, []string{"--leader-elect"})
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
				"rendered.yaml":                  deploymentWith("{name: manager}") + webhookWithoutItsCA,
			},
			wantItems: []string{
				"add the annotation cert-manager.io/inject-ca-from",
				"calls the Service default/webhooks",
				"run wherry migrate",
				"set Main in operatortest.Options",
			},
		},
		{
			name:      "two containers",
			files:     projectFiles{"main.go": mainWithManager, "rendered.yaml": deploymentWith("{name: a}, {name: b}")},
			wantItems: []string{`containers ["a" "b"]: name its container "manager"`},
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
			_, err := Read(t.Context(), newStubProject(t, tc.files), Options{})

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
