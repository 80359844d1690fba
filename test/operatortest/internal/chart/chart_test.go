// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestTextStaysText(t *testing.T) {
	texts := []string{
		"{{ range .Alerts }}{{ .Name }}{{ end }}", `{{ include "x" . }} {{ .Values.manager.replicas }} {{/* open`, "`{{`}}", `^\{\{[a-z]{2}\}\}$`,
		"self.all(x, x in {'a':{'b':1}})", "backup", "backup-system", "backup-webhook.backup-system.svc", "namespace: backup-system",
		"RELEASE_NAMESPACE", "EXACT_NUMBER12", "a <no value> b", "a\n---\nb\n", "lines\n\n\n", "line\n", " blanks ", "no", "0123", "", "é 😀 \t & $1 %s",
		strings.Repeat("a long  line {{ .x }} ", 200),
	}
	// Each text has objects of its own and is last in one, because Helm trims documents.
	var objects, variables []string
	for i, text := range texts {
		objects = append(objects,
			fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: c%d, namespace: backup-system}, data: {a: %q}}", i, text),
			fmt.Sprintf("{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: c%d}, spec: {default: %q}}", i, text))
		variables = append(variables, fmt.Sprintf("{name: V%d, value: %q}", i, text))
	}
	list, err := json.Marshal(texts)
	must(t, err)
	operator := manifests(t, "operator", `[--leader-elect, "--metrics-bind-address=:8443"]`, string(list),
		"{name: GOMEMLIMIT, value: $(LIMIT)}", strings.Join(variables, "\n        - "),
		"securityContext: {runAsNonRoot: true}", `tolerations: [{key: "{{ .a }}\n\n b\n"}]`)

	r := newProject(t, append(objects, operator)...).render(t, "")
	for i, text := range texts {
		r.want(t, fmt.Sprintf("ConfigMap no/c%d", i), "data", fmt.Sprintf("a: %q", text))
		r.want(t, fmt.Sprintf("CustomResourceDefinition c%d", i), "spec", fmt.Sprintf("default: %q", text))
		if got := find(r[deployment].Object, containers+".env")[1+i]["value"]; got != text {
			t.Errorf("the variable is %q, want %q", got, text)
		}
	}
	r.want(t, deployment, containers, "args: "+string(list))
}

func TestNumbersStayExact(t *testing.T) {
	const numbers = "enum: [9223372036854775807, -9007199254740993, 1000000, 0.1, 1.0e+30]"
	for _, sibling := range []string{"a", "<no value>"} { // the chart prints YAML for one, and JSON for the other
		operator := manifests(t, "operator", "scope: Namespaced", numbers+", other: "+sibling)
		newProject(t, operator).render(t, "").want(t, "CustomResourceDefinition backups.acme.io", "spec", numbers)
	}
}

func TestReleaseNamespace(t *testing.T) {
	const elsewhere = `{apiVersion: v1, kind: Namespace, metadata: {name: other}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: other}}`
	r := newProject(t, manifests(t, "operator"), manifests(t, "webhooks"), elsewhere).render(t, "")
	for name, o := range r {
		if strings.Contains(show(o.Object), "backup-system") {
			t.Errorf("%s refers to the installer's namespace: %s", name, show(o.Object))
		}
	}
	r.want(t, "ClusterRoleBinding backup-manager-rolebinding", "subjects", `namespace: "no"`)
	r.want(t, "ValidatingWebhookConfiguration backup-validation", "metadata.annotations", "cert-manager.io/inject-ca-from: no/backup-cert")
	r.want(t, "CustomResourceDefinition restores.acme.io", conversionService, `namespace: "no"`)
	r.want(t, "Certificate no/backup-cert", "spec", "dnsNames: [backup-webhook.no.svc]")
	r.want(t, "Namespace other", "metadata", "name: other")
	r.want(t, "ConfigMap other/a", "metadata", "namespace: other")
}

func TestFailureKeepsTheOldChart(t *testing.T) {
	operator := manifests(t, "operator")
	p := newProject(t, operator)
	old := filepath.Join(p.chart(), "old")
	must(t, os.WriteFile(old, nil, 0o600))

	// Helm turns the control character "next line" into a space.
	err := p.make(t, operator, `{apiVersion: v1, kind: ConfigMap, metadata: {name: odd}, data: {key: "a\Nb"}}`)
	wantError(t, err, "dist/chart was not changed", `ConfigMap odd: .data.key is "a\u0085b" in the installer, but "a b" in the chart`)
	wantError(t, p.make(t, "kind: ["), "read dist/install.yaml")
	wantError(t, p.make(t, manifests(t, "webhooks")), `no Deployment with a container "manager"`)
	wantError(t, p.make(t, strings.ReplaceAll(operator, "kind: Deployment", "kind: DaemonSet")), "is a DaemonSet: use make deploy")
	wantError(t, Make(t.Context(), io.Discard, t.TempDir()), "run this command in a project directory")
	_, err = os.Stat(old)
	must(t, err)

	must(t, p.make(t, operator))
	if _, err := os.Stat(old); err == nil {
		t.Error("the new chart has a file of the old one")
	}
	if entries, err := os.ReadDir(filepath.Dir(p.chart())); err != nil || len(entries) != 2 {
		t.Errorf("dist has %v, want the chart and the installer; error %v", entries, err)
	}
}

func TestCompare(t *testing.T) {
	installer, err := parse([]byte("{kind: A, metadata: {name: a}, list: [{x: 1}], gone: true}\n---\n{kind: B, metadata: {name: b, namespace: c}}"))
	must(t, err)
	chart, err := parse([]byte("{kind: C, metadata: {name: c}}\n---\n{kind: A, metadata: {name: a}, list: [{x: '1'}], more: []}"))
	must(t, err)
	want := []string{
		"A a: .gone is true in the installer, but missing in the chart",
		`A a: .list[0].x is 1 in the installer, but "1" in the chart`,
		"A a: .more is missing in the installer, but [] in the chart",
		"B c/b: missing in the chart",
		"C c: only in the chart",
	}
	if got := compare(installer, chart); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNotes(t *testing.T) {
	p := newProject(t, manifests(t, "operator"))
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "none"))
	if version, err := helm(t.Context(), io.Discard, "version", "--short"); err == nil && strings.HasPrefix(string(version), "v3") {
		t.Skip("Helm 3 prints notes only with a cluster")
	}
	for value, want := range map[string]string{
		"crd.keep=true":       "kubectl delete backups.acme.io --all --all-namespaces",
		"crd.keep=false":      "deletes the CRDs with all their objects",
		"watchNamespaces={a}": "kubectl delete backups.acme.io --all --namespace a",
	} {
		out, err := helm(t.Context(), io.Discard, "install", "any", p.chart(), "--dry-run=client", "--set", value)
		must(t, err)
		if _, notes, _ := strings.Cut(string(out), "NOTES:"); !strings.Contains(notes, want) || !strings.Contains(notes, "finalizers") {
			t.Errorf("with %s, the notes lack %q or the finalizers:\n%s", value, want, notes)
		}
	}
}
