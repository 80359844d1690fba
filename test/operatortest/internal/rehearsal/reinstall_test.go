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
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// make run keeps its cluster in a data directory. These tests install changed manifests over the
// objects of an earlier run, which must not lose the user's objects.

// deadWebhookYAML returns a webhook that never answers, and so blocks all writes to a resource.
func deadWebhookYAML(resource string) string {
	return fmt.Sprintf(`
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: %s}
webhooks:
- name: %[1]s.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {url: "https://127.0.0.1:0"}
  rules: [{apiGroups: [example.com], apiVersions: [v1], operations: ["*"], resources: [%[1]s]}]`, resource)
}

const (
	websiteYAML = `
apiVersion: web.example.com/v1alpha1
kind: Website
metadata: {name: given, namespace: default}
spec: {}`
	denyNotesYAML = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: deny}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [example.com], apiVersions: [v1], operations: ["*"], resources: [notes]}]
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

// A persistentProject runs the example operator several times on the same data directory.
type persistentProject struct {
	dataDir, rendered string
}

func newPersistentProject(t *testing.T) persistentProject {
	return persistentProject{dataDir: filepath.Join(t.TempDir(), ".wherry"), rendered: renderExample(t)}
}

// manifestsWith returns the example's manifests with further YAML documents.
func (example persistentProject) manifestsWith(t *testing.T, documents ...string) *project.Project {
	return mustParse(t, example.rendered+"\n---\n"+strings.Join(documents, "\n---\n"))
}

// run starts the cluster and the operator, calls whileRunning, and stops them.
func (example persistentProject) run(t *testing.T, p *project.Project, whileRunning func(*Rehearsal)) {
	t.Helper()
	options := Options{Dir: exampleDir, DataDir: example.dataDir, Log: t.Output(), WithoutLeaderElection: true}
	rehearsal, err := start(t.Context(), options, p)
	harness.Must(t, err)
	defer func() { harness.Must(t, rehearsal.Stop()) }()
	whileRunning(rehearsal)
}

func decodeObject(t *testing.T, manifest string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	harness.Must(t, yaml.Unmarshal([]byte(manifest), &object.Object))
	return object
}

// Webhooks and policies from the first run must not block the second installation. The operator is
// not yet running to admit the Website, and a leftover webhook and policy reject the Note.
func TestSecondRunOnTheSameData(t *testing.T) {
	example := newPersistentProject(t)
	firstManifests := example.manifestsWith(t, websiteYAML, noteCRDYAML, noteYAML("given"),
		deadWebhookYAML("notes"), denyNotesYAML)
	secondManifests := example.manifestsWith(t, websiteYAML, noteCRDYAML, noteYAML("given"))
	usersObjects := []client.Object{website("mine"), decodeObject(t, deadWebhookYAML("others"))}

	example.run(t, firstManifests, func(rehearsal *Rehearsal) {
		for _, object := range usersObjects {
			harness.Must(t, rehearsal.admin.Create(t.Context(), object))
		}
	})

	example.run(t, secondManifests, func(rehearsal *Rehearsal) {
		for _, object := range usersObjects {
			harness.Must(t, rehearsal.admin.Get(t.Context(), client.ObjectKeyFromObject(object), object))
		}

		// The dropped webhook and policy are gone, and the operator's webhook is back.
		harness.Must(t, rehearsal.admin.Create(t.Context(), decodeObject(t, noteYAML("later"))))
		wantWebhookToDefaultNewWebsite(t, rehearsal, "later")
	})
}

// A CRD that cannot be applied is an error, and never deletes objects. The error advises starting
// over only if an empty cluster would accept the CRD.
func TestChangedCRDOnTheSameData(t *testing.T) {
	changes := []struct {
		name, from, to, wantErr string
		wantAdvice              bool
	}{
		{name: "kind", from: "Note", to: "Memo", wantErr: "field is immutable", wantAdvice: true},
		{name: "scope", from: "Cluster", to: "Namespaced", wantErr: "field is immutable", wantAdvice: true},
		{name: "plural", from: "notes", to: "notices", wantErr: "from notes to notices", wantAdvice: true},
		{name: "stored version", from: "name: v1", to: "name: v2", wantErr: "storedVersions", wantAdvice: true},
		{name: "invalid in any cluster", from: "type: object", to: "type: thing", wantErr: "thing"},
		{name: "unknown field", from: "scope:", to: "colour: red\n  scope:", wantErr: "colour"},
	}
	example := newPersistentProject(t)
	advice := "To start with an empty cluster, rename or delete the directory " + example.dataDir

	example.run(t, example.manifestsWith(t, noteCRDYAML), func(rehearsal *Rehearsal) {
		note := decodeObject(t, noteYAML("mine"))
		harness.Must(t, rehearsal.admin.Create(t.Context(), note))
		harness.Must(t, rehearsal.StopOperator())

		for _, change := range changes {
			rehearsal.project = example.manifestsWith(t, strings.ReplaceAll(noteCRDYAML, change.from, change.to))

			message := fmt.Sprint(rehearsal.install(t.Context()))

			expect.Contains(t, change.name, message, change.wantErr)
			expect.Equal(t, change.name+": has advice", strings.HasSuffix(message, advice), change.wantAdvice)
		}

		// If the project drops the CRD, the log only says how to delete it.
		var log strings.Builder
		rehearsal.options.Log = &log
		rehearsal.project = example.manifestsWith(t)
		harness.Must(t, rehearsal.install(t.Context()))
		kubeconfig := filepath.Join(example.dataDir, "kubeconfig")
		want := `kubectl delete crd notes.example.com --kubeconfig='` + kubeconfig + "'\n"
		if !strings.HasSuffix(log.String(), want) {
			t.Errorf("the log is %q, want it to end with %q", &log, want)
		}
		expect.Equal(t, "lines in the log", strings.Count(log.String(), "\n"), 1)

		// The user's object has survived all of this.
		harness.Must(t, rehearsal.admin.Get(t.Context(), client.ObjectKeyFromObject(note), note))
	})
}

// A project can drop a CRD's conversion webhook, as when "wherry add version" is undone with git.
func TestRemovedConversionOnTheSameData(t *testing.T) {
	const crdWithConversion = noteCRDYAML + `
  - {name: v1beta1, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
  conversion:
    strategy: Webhook
    webhook: {conversionReviewVersions: [v1], clientConfig: {url: "https://127.0.0.1:0"}}`

	example := newPersistentProject(t)
	example.run(t, example.manifestsWith(t, crdWithConversion), func(rehearsal *Rehearsal) {
		note := decodeObject(t, noteYAML("mine"))
		harness.Must(t, rehearsal.admin.Create(t.Context(), note))
		harness.Must(t, rehearsal.StopOperator())

		// Set caBundle as an operator does. Server-side apply cannot remove another manager's field.
		crd := decodeObject(t, crdWithConversion)
		patch := client.MergeFrom(crd.DeepCopy())
		ca := base64.StdEncoding.EncodeToString(rehearsal.Config.CAData)
		harness.Must(t, unstructured.SetNestedField(crd.Object, ca, "spec", "conversion", "webhook", "clientConfig", "caBundle"))
		harness.Must(t, rehearsal.admin.Patch(t.Context(), crd, patch))

		rehearsal.project = example.manifestsWith(t, noteCRDYAML)
		harness.Must(t, rehearsal.install(t.Context()))

		harness.Must(t, rehearsal.admin.Get(t.Context(), client.ObjectKeyFromObject(note), note))
	})
}
