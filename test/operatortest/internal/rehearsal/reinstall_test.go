// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"encoding/base64"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/client"
)

// The manifests of the tests below. Those with a verb take a name.
const (
	websiteYAML = `
apiVersion: web.example.com/v1alpha1
kind: Website
metadata: {name: %s, namespace: default}
spec: {}`
	noteYAML = `
apiVersion: example.com/v1
kind: Note
metadata: {name: %s}`
	deadWebhookYAML = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: %s}
webhooks:
- name: %[1]s.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {url: "https://127.0.0.1:0"}
  rules: [{apiGroups: [example.com], apiVersions: [v1], operations: ["*"], resources: [%[1]s]}]`
	denyNotesYAML = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: deny}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [example.com], apiVersions: [v1], operations: ["*"], resources: [notes]}]}
  validations: [{expression: "false"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: deny}
spec: {policyName: deny, validationActions: [Deny]}`
	noteCRDYAML = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: notes.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {kind: Note, plural: notes}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}`
)

// project runs the example several times on the same data.
type project struct {
	data, rendered string
}

func newProject(t *testing.T) project {
	rendered, err := output(t.Context(), example, "make", "--silent", "--no-print-directory", "render")
	succeed(t, err)
	return project{filepath.Join(t.TempDir(), ".wherry"), string(rendered)}
}

func (p project) with(t *testing.T, more ...string) *manifests {
	m, err := parse([]byte(p.rendered + "\n---" + strings.Join(more, "\n---")))
	succeed(t, err)
	return m
}

func (p project) run(t *testing.T, m *manifests, use func(*Rehearsal)) {
	t.Helper()
	r, err := start(t.Context(), Options{Dir: example, DataDir: p.data, Log: t.Output(), WithoutLeaderElection: true}, m)
	succeed(t, err)
	defer func() { succeed(t, r.Stop()) }()
	use(r)
}

func named(t *testing.T, manifest, name string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	succeed(t, yaml.Unmarshal(fmt.Appendf(nil, manifest, name), &object.Object))
	return object
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The example's webhooks cover one prerequisite. A webhook and a policy that the second run no
// longer has cover the other.
func TestSecondRunOnTheSameData(t *testing.T) {
	p := newProject(t)
	prerequisites := []string{fmt.Sprintf(websiteYAML, "given"), noteCRDYAML, fmt.Sprintf(noteYAML, "given")}
	users := []*unstructured.Unstructured{named(t, websiteYAML, "mine"), named(t, deadWebhookYAML, "others")}

	p.run(t, p.with(t, append(prerequisites, fmt.Sprintf(deadWebhookYAML, "notes"), denyNotesYAML)...), func(r *Rehearsal) {
		for _, object := range users {
			succeed(t, r.admin.Create(t.Context(), object))
		}
	})

	p.run(t, p.with(t, prerequisites...), func(r *Rehearsal) {
		for _, object := range users {
			succeed(t, r.admin.Get(t.Context(), client.ObjectKeyFromObject(object), object))
		}
		succeed(t, r.admin.Create(t.Context(), named(t, noteYAML, "later")))

		site := named(t, websiteYAML, "later")
		succeed(t, r.admin.Create(t.Context(), site))
		if html, _, _ := unstructured.NestedString(site.Object, "spec", "html"); !strings.Contains(html, "later") {
			t.Errorf("a new Website has the page %q, want the webhook's default", html)
		}
	})
}

func TestChangedCRDOnTheSameData(t *testing.T) {
	p := newProject(t)
	p.run(t, p.with(t, noteCRDYAML), func(r *Rehearsal) {
		note := named(t, noteYAML, "mine")
		succeed(t, r.admin.Create(t.Context(), note))
		succeed(t, r.StopOperator())

		for _, c := range []struct {
			name, old, with, want string
			advises               bool
		}{
			{"kind", "Note", "Memo", "field is immutable", true},
			{"scope", "Cluster", "Namespaced", "field is immutable", true},
			{"plural", "notes", "notices", "from notes to notices", true},
			{"stored version", "name: v1", "name: v2", "storedVersions", true},
			{"invalid in any cluster", "type: object", "type: thing", "thing", false},
			{"unknown field", "scope:", "colour: red\n  scope:", "colour", false},
		} {
			r.manifests = p.with(t, strings.ReplaceAll(noteCRDYAML, c.old, c.with))
			got := fmt.Sprint(r.install(t.Context()))
			advises := strings.HasSuffix(got, "To start with an empty cluster, rename or delete the directory "+p.data)
			if !strings.Contains(got, c.want) || advises != c.advises {
				t.Errorf("%s: got %s\nwant %q, with advice: %t", c.name, got, c.want, c.advises)
			}
		}

		var log strings.Builder
		r.manifests, r.options.Log = p.with(t), &log
		succeed(t, r.install(t.Context()))
		want := `kubectl delete crd notes.example.com --kubeconfig="` + filepath.Join(p.data, "kubeconfig") + "\"\n"
		if strings.Count(log.String(), "\n") != 1 || !strings.HasSuffix(log.String(), want) {
			t.Errorf("without the CRD, the run says %q, want one line with %q", &log, want)
		}
		succeed(t, r.admin.Get(t.Context(), client.ObjectKeyFromObject(note), note))
	})
}

// This is what a project does when wherry add version is undone with git.
func TestRemovedConversionOnTheSameData(t *testing.T) {
	const converted = noteCRDYAML + `
  - {name: v1beta1, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
  conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {url: "https://127.0.0.1:0"}}}`

	p := newProject(t)
	p.run(t, p.with(t, converted), func(r *Rehearsal) {
		note := named(t, noteYAML, "mine")
		succeed(t, r.admin.Create(t.Context(), note))
		succeed(t, r.StopOperator())

		crd := named(t, strings.Replace(converted, "notes.example.com", "%s", 1), "notes.example.com")
		patch := client.MergeFrom(crd.DeepCopy())
		injectCA(crd.Object, base64.StdEncoding.EncodeToString(r.Config.CAData))
		succeed(t, r.admin.Patch(t.Context(), crd, patch))

		r.manifests = p.with(t, noteCRDYAML)
		succeed(t, r.install(t.Context()))
		succeed(t, r.admin.Get(t.Context(), client.ObjectKeyFromObject(note), note))
	})
}
