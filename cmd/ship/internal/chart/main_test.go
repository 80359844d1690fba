// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/kubetools"
)

func TestMain(m *testing.M) {
	flag.Parse()
	if !testing.Short() {
		// If this finds no helm, the code under test compiles it, as it does for a user.
		if err := kubetools.Helm(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func isHelm3(t *testing.T) bool {
	t.Helper()
	version, err := helm(t.Context(), io.Discard, "version", "--short")
	must(t, err)
	return strings.HasPrefix(string(version), "v3.")
}

// wantErrorWith checks that err contains each of parts.
func wantErrorWith(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("got the error %v, want one with %q", err, part)
		}
	}
}

// An edit replaces text in a file of testdata.
type edit struct{ from, to string }

// originalArgs is the line of operator.yaml with the manager's arguments.
const originalArgs = `args: [--leader-elect, "--metrics-bind-address=:8443"]`

// The following edits each replace one part of operator.yaml.
var withTwoReplicas = edit{from: "replicas: 1", to: "replicas: 2"}

func withFlag(flag string) edit    { return edit{from: "--leader-elect", to: flag} }
func withImage(image string) edit  { return edit{from: "backup:v1", to: image} }
func withCRDSpec(spec string) edit { return edit{from: "scope: Namespaced", to: spec} }

func withPodField(field string) edit {
	return edit{from: "securityContext: {runAsNonRoot: true}", to: field}
}

// readTestdata returns a file of testdata with the edits applied. Each edit must match.
func readTestdata(t *testing.T, name string, edits ...edit) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	must(t, err)

	var pairs []string
	for _, e := range edits {
		expect.Contains(t, name, string(text), e.from)
		pairs = append(pairs, e.from, e.to)
	}
	return strings.NewReplacer(pairs...).Replace(string(text))
}

// operatorYAML returns the manifests of an operator without webhooks, in namespace backup-system.
func operatorYAML(t *testing.T, edits ...edit) string {
	t.Helper()
	return readTestdata(t, "operator.yaml", edits...)
}

// webhooksYAML returns manifests that add admission and conversion webhooks to operatorYAML.
func webhooksYAML(t *testing.T, edits ...edit) string {
	t.Helper()
	return readTestdata(t, "webhooks.yaml", edits...)
}

// A testChart is the Helm chart of a temporary project named backup.
type testChart struct{ projectDir string }

// newChart generates a chart from the manifests, for an operator that has --watch-namespaces.
func newChart(t *testing.T, manifests ...string) testChart {
	t.Helper()
	source := folder{"cmd/main.go": []byte(`flags.Func("watch-namespaces"`)}
	return newChartWithSource(t, source, manifests...)
}

// newChartWithSource is like newChart, for a project with the given Go files.
func newChartWithSource(t *testing.T, source folder, manifests ...string) testChart {
	t.Helper()
	chart := testChart{projectDir: t.TempDir()}
	must(t, source.write(chart.projectDir))
	must(t, chart.generate(t, manifests...))
	return chart
}

// generate writes the manifests as the project's installer, and calls Make.
func (chart testChart) generate(t *testing.T, manifests ...string) error {
	t.Helper()
	if testing.Short() {
		t.Skip("running Helm for each case is slow: make test-long runs it")
	}
	files := folder{
		"PROJECT":           []byte("projectName: backup"),
		"dist/install.yaml": []byte(strings.Join(manifests, "\n---\n")),
	}
	must(t, files.write(chart.projectDir))
	return Make(t.Context(), io.Discard, chart.projectDir)
}

func (chart testChart) dir() string { return filepath.Join(chart.projectDir, "dist", "chart") }

func (chart testChart) readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(chart.dir(), name))
	must(t, err)
	return string(text)
}

// wantREADMEDefault checks the default in the README's table row "| `path` | `default` |".
func (chart testChart) wantREADMEDefault(t *testing.T, path, want string) {
	t.Helper()
	_, row, _ := strings.Cut(chart.readFile(t, "README.md"), "\n| `"+path+"` | `")
	got, _, _ := strings.Cut(row, "`")
	expect.Equal(t, "default of "+path+" in the README", got, want)
}

// noValues is the content of an empty values file.
const noValues = ""

// writeValues writes a temporary values file, and returns its path.
func writeValues(t *testing.T, values string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "values.yaml")
	must(t, os.WriteFile(file, []byte(values), 0o600))
	return file
}

// tryRender runs helm template for a release called "any". The namespace is called "no" to reveal
// missing quotes: without them, YAML reads it as a boolean.
func (chart testChart) tryRender(t *testing.T, values string, flags ...string) ([]byte, error) {
	t.Helper()
	args := []string{"template", "any", chart.dir(), "--namespace=no", "--values", writeValues(t, values)}
	return helm(t.Context(), io.Discard, append(args, flags...)...)
}

// render is like tryRender, but requires success and parses the output.
func (chart testChart) render(t *testing.T, values string, flags ...string) renderedObjects {
	t.Helper()
	text, err := chart.tryRender(t, values, flags...)
	must(t, err)
	objects, err := parse(text)
	must(t, err)

	release := renderedObjects{}
	for _, obj := range objects {
		if release[describe(obj)] != nil {
			t.Errorf("%s is rendered twice", describe(obj))
		}
		release[describe(obj)] = obj
	}
	return release
}

// wantAccepted checks that the chart can be rendered with the values.
func (chart testChart) wantAccepted(t *testing.T, values string) {
	t.Helper()
	chart.render(t, values)
}

// renderedObjects holds the objects of a release, keyed by "Kind namespace/name" or "Kind name".
type renderedObjects map[string]*object

// Keys of renderedObjects.
const (
	deployment     = "Deployment no/backup-controller-manager"
	monitor        = "ServiceMonitor no/backup-controller-manager-metrics-monitor"
	managerBinding = "ClusterRoleBinding backup-manager-rolebinding"
	webhookConfig  = "ValidatingWebhookConfiguration backup-validation"
)

// Paths for wantFields.
const (
	topLevel         = ""
	podSpec          = "spec.template.spec"
	managerContainer = podSpec + ".containers" // The manager is the last container.
)

// manager returns the operator's container, which follows a sidecar.
func (release renderedObjects) manager() fields {
	return find(release[deployment].Object, podSpec+".containers")[1]
}

// wantFields checks the fields listed in wantYAML, at a path of the named object. null stands for
// an absent field. If the path leads through a list, the last item is checked.
func (release renderedObjects) wantFields(t *testing.T, name, path, wantYAML string) {
	t.Helper()
	if release[name] == nil {
		t.Fatalf("%s is not rendered", name)
	}
	found := find(release[name].Object, path)
	if len(found) == 0 {
		t.Fatalf("%s has no %s", name, path)
	}

	var want fields
	must(t, yaml.Unmarshal([]byte(wantYAML), &want))
	got := found[len(found)-1]
	for key, value := range want {
		expect.Equal(t, name+": "+path+"."+key, show(got[key]), show(value))
	}
}

// wantNoObjects checks that no object's key begins with one of the prefixes.
func (release renderedObjects) wantNoObjects(t *testing.T, prefixes ...string) {
	t.Helper()
	for name := range release {
		for _, prefix := range prefixes {
			if strings.HasPrefix(name, prefix) {
				t.Errorf("%s is rendered", name)
			}
		}
	}
}
