// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests generate a chart from the manifests in testdata, and render it with Helm into a
// namespace called "no", which YAML reads as false if the chart forgets to quote it. Rendered
// objects are identified as "Kind namespace/name".

// Strings in the manifests must pass through the chart unchanged, whatever they look like.
func TestTextStaysText(t *testing.T) {
	texts := []string{
		// Template syntax.
		"{{ range .Alerts }}{{ .Name }}{{ end }}",
		`{{ include "x" . }} {{ .Values.manager.replicas }} {{/* open`,
		"`{{`}}", `^\{\{[a-z]{2}\}\}$`, "self.all(x, x in {'a':{'b':1}})",
		// The project's name and namespace.
		"backup", "backup-system", "backup-webhook.backup-system.svc", "namespace: backup-system",
		// The chart's own placeholders, and a phrase that Helm deletes from its output.
		"RELEASE_NAMESPACE", "EXACT_NUMBER12", "a <no value> b",
		// Strings that YAML has to quote, escape or fold.
		"a\n---\nb\n", "lines\n\n\n", "line\n", " blanks ", "no", "0123", "", "é 😀 \t & $1 %s",
		strings.Repeat("a long  line {{ .x }} ", 200),
	}
	// Helm trims documents, so each text gets its own objects, and is the last field of one.
	const (
		configMap = `{apiVersion: v1, kind: ConfigMap,
  metadata: {name: c%d, namespace: backup-system}, data: {a: %q}}`
		crd = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
  metadata: {name: c%d}, spec: {default: %q}}`
	)
	var objects, envVars []string
	for i, text := range texts {
		objects = append(objects, fmt.Sprintf(configMap, i, text), fmt.Sprintf(crd, i, text))
		envVars = append(envVars, fmt.Sprintf("{name: V%d, value: %q}", i, text))
	}
	args, err := json.Marshal(texts)
	must(t, err)
	operator := operatorYAML(t,
		edit{from: originalArgs, to: "args: " + string(args)},
		edit{from: "{name: GOMEMLIMIT, value: $(LIMIT)}", to: strings.Join(envVars, "\n        - ")},
		withPodField(`tolerations: [{key: "{{ .a }}\n\n b\n"}]`))

	release := newChart(t, append(objects, operator)...).render(t, noValues)

	renderedEnv := find(release.manager(), "env")[1:] // The first variable is from operator.yaml.
	for i, text := range texts {
		name, quoted := fmt.Sprintf("c%d", i), strconv.Quote(text)
		release.wantFields(t, "ConfigMap no/"+name, "data", "a: "+quoted)
		release.wantFields(t, "CustomResourceDefinition "+name, "spec", "default: "+quoted)
		if got := renderedEnv[i]["value"]; got != text {
			t.Errorf("the variable V%d is %q, want %q", i, got, text)
		}
	}
	release.wantFields(t, deployment, managerContainer, "args: "+string(args))
}

// Helm reads numbers as float64, which would round integers beyond 2^53.
func TestNumbersStayExact(t *testing.T) {
	const numbers = "enum: [9223372036854775807, -9007199254740993, 1000000, 0.1, 1.0e+30]"
	// The chart prints an object as JSON if it contains "<no value>", and otherwise as YAML.
	for _, text := range []string{"a", "<no value>"} {
		chart := newChart(t, operatorYAML(t, withCRDSpec(numbers+", other: "+text)))

		release := chart.render(t, noValues)

		release.wantFields(t, "CustomResourceDefinition backups.acme.io", "spec", numbers)
	}
}

// References to the installer's namespace move to that of the release. Other namespaces stay.
func TestReleaseNamespace(t *testing.T) {
	chart := newChart(t, operatorYAML(t), webhooksYAML(t),
		"{apiVersion: v1, kind: Namespace, metadata: {name: other}}",
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: other}}")

	release := chart.render(t, noValues)

	for name, obj := range release {
		if text := show(obj.Object); strings.Contains(text, "backup-system") {
			t.Errorf("%s refers to the installer's namespace: %s", name, text)
		}
	}
	release.wantFields(t, managerBinding, "subjects", `namespace: "no"`)
	release.wantFields(t, webhookConfig, "metadata.annotations", "cert-manager.io/inject-ca-from: no/backup-cert")
	release.wantFields(t, "CustomResourceDefinition restores.acme.io", conversionService, `namespace: "no"`)
	release.wantFields(t, "Certificate no/backup-cert", "spec", "dnsNames: [backup-webhook.no.svc]")
	release.wantFields(t, "Namespace other", "metadata", "name: other")
	release.wantFields(t, "ConfigMap other/a", "metadata", "namespace: other")
}

// A failed generation leaves dist/chart alone. A successful one replaces the whole directory.
func TestFailureKeepsTheOldChart(t *testing.T) {
	operator := operatorYAML(t)
	chart := newChart(t, operator)
	oldFile := filepath.Join(chart.dir(), "old")
	must(t, os.WriteFile(oldFile, nil, 0o600))
	// Helm turns the control character "next line" (\N) into a space.
	const alteredByHelm = `{apiVersion: v1, kind: ConfigMap, metadata: {name: odd}, data: {key: "a\Nb"}}`
	daemonSet := operatorYAML(t, edit{from: "kind: Deployment", to: "kind: DaemonSet"})

	// The old file survives every kind of failure.
	wantErrorWith(t, chart.generate(t, operator, alteredByHelm),
		"dist/chart was not changed",
		`ConfigMap odd: .data.key is "a\u0085b" in the installer, but "a b" in the chart`)
	wantErrorWith(t, chart.generate(t, "kind: ["), "dist/install.yaml: error converting YAML")
	wantErrorWith(t, chart.generate(t, webhooksYAML(t)), `no Deployment with a container "manager"`)
	wantErrorWith(t, chart.generate(t, daemonSet), "is a DaemonSet: use make deploy")
	wantErrorWith(t, Make(t.Context(), io.Discard, t.TempDir()), "run this command in a project directory")
	_, err := os.Stat(oldFile)
	must(t, err)

	// A success removes it, and leaves no temporary directory.
	must(t, chart.generate(t, operator))
	_, err = os.Stat(oldFile)
	expect.ErrorIs(t, "Stat of the old file", err, os.ErrNotExist)
	entries, err := os.ReadDir(filepath.Dir(chart.dir()))
	must(t, err)
	if len(entries) != 2 {
		t.Errorf("dist has %v, want only the chart and the installer", entries)
	}
}

// compare reports each object and field in which the rendered chart differs from the installer.
func TestCompare(t *testing.T) {
	installer, err := parse([]byte(`
{kind: A, metadata: {name: a}, list: [{x: 1}], gone: true}
---
{kind: B, metadata: {name: b, namespace: c}}`))
	must(t, err)
	chart, err := parse([]byte(`
{kind: C, metadata: {name: c}}
---
{kind: A, metadata: {name: a}, list: [{x: '1'}], more: []}`))
	must(t, err)

	want := []string{
		"A a: .gone is true in the installer, but missing in the chart",
		`A a: .list[0].x is 1 in the installer, but "1" in the chart`,
		"A a: .more is missing in the installer, but [] in the chart",
		"B c/b: missing in the chart",
		"C c: only in the chart",
	}
	expect.Equal(t, "differences", compare(installer, chart), want)
}

// The notes that helm install prints explain how to uninstall without getting stuck on finalizers.
func TestNotes(t *testing.T) {
	const vaults = `
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: vaults.acme.io}
spec: {group: acme.io, scope: Namespaced, names: {kind: Vault, plural: vaults}, versions: [{name: v1}]}`
	chart := newChart(t, operatorYAML(t)+vaults)
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "none"))
	if isHelm3(t) {
		t.Skip("Helm 3 prints notes only with a cluster")
	}
	adviceByValue := map[string]string{
		"crd.keep=true":       "kubectl delete backups.acme.io,vaults.acme.io --all --all-namespaces",
		"crd.keep=false":      "deletes the CRDs with all their objects",
		"watchNamespaces={a}": "kubectl delete backups.acme.io,vaults.acme.io --all --namespace a",
	}
	for value, wantAdvice := range adviceByValue {
		out, err := helm(t.Context(), io.Discard, "install", "any", chart.dir(), "--dry-run=client", "--set", value)
		must(t, err)

		_, notes, _ := strings.Cut(string(out), "NOTES:")
		expect.Contains(t, "notes with "+value, notes, wantAdvice)
		expect.Contains(t, "notes with "+value, notes, "finalizers")
		expect.Contains(t, "notes with "+value, notes, "delete the dependent objects first")
	}
}

// An operator of the external template starts without its flags, so Helm reports a success.
func TestNotesNameTheProvidersFlags(t *testing.T) {
	const readsClusterID = `
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: backup-cluster-id}
rules: [{apiGroups: [""], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}]`
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "none"))
	for name, tc := range map[string]struct {
		role, args string
		want       bool
	}{
		"another operator": {},
		"no flags":         {role: readsClusterID, want: true},
		"one flag":         {role: readsClusterID, args: "--provider-url=https://provider.test", want: true},
		"both flags":       {role: readsClusterID, args: "--provider-url=https://provider.test,--cluster-name=a"},
	} {
		chart := newChart(t, operatorYAML(t)+tc.role)
		if isHelm3(t) {
			t.Skip("Helm 3 prints notes only with a cluster")
		}
		out, err := helm(t.Context(), io.Discard, "install", "any", chart.dir(), "--dry-run=client", "--set", "manager.args={"+tc.args+"}")
		must(t, err)

		_, notes, _ := strings.Cut(string(out), "NOTES:")
		expect.Equal(t, name+": the notes name the flags", strings.Contains(notes, "--provider-url and --cluster-name"), tc.want)
	}
}
