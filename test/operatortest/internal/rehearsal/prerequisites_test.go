// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
)

// exportedCRD is what kubectl get crd -o yaml prints with --show-managed-fields.
const exportedCRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  creationTimestamp: "2026-01-05T10:00:00Z"
  generation: 3
  managedFields:
  - {apiVersion: apiextensions.k8s.io/v1, fieldsType: FieldsV1, fieldsV1: {"f:spec": {}}, manager: helm, operation: Update}
  name: notes.example.com
  resourceVersion: "81234"
  uid: 0b1f7c0e-52c5-4b7e-9d53-7a4c1f0e8d11
spec:
  conversion: {strategy: None}
  group: example.com
  names: {kind: Note, listKind: NoteList, plural: notes, singular: note}
  scope: Cluster
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
status:
  acceptedNames: {kind: Note, listKind: NoteList, plural: notes, singular: note}
  conditions:
  - {lastTransitionTime: "2026-01-05T10:00:00Z", message: no conflicts found, reason: NoConflicts, status: "True", type: NamesAccepted}
  storedVersions: [v1]
`

func note(name string) string {
	return "apiVersion: example.com/v1\nkind: Note\nmetadata:\n  name: " + name + "\n"
}

// asPowerShellSaves returns a text in UTF-16 with a byte order mark and CRLF.
func asPowerShellSaves(text string) string {
	var encoded []byte
	for _, unit := range utf16.Encode([]rune("\uFEFF" + strings.ReplaceAll(text, "\n", "\r\n"))) {
		encoded = binary.LittleEndian.AppendUint16(encoded, unit)
	}
	return string(encoded)
}

// renderWith returns the manifests of a project that ships the rendered ones, and has these files in test/prerequisites.
func renderWith(t *testing.T, rendered string, files map[string]string) (*manifests, error) {
	dir := t.TempDir()
	succeed(t, os.MkdirAll(filepath.Join(dir, "test", "prerequisites"), 0o700))
	succeed(t, os.WriteFile(filepath.Join(dir, "Makefile"), []byte("render:\n\t@cat rendered\n"), 0o600))
	succeed(t, os.WriteFile(filepath.Join(dir, "rendered"), []byte(rendered), 0o600))
	for name, text := range files {
		succeed(t, os.WriteFile(filepath.Join(dir, "test", "prerequisites", name), []byte(text), 0o600))
	}
	return render(t.Context(), dir)
}

func TestPrerequisitesAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	files := map[string]string{
		"crd.yaml":     exportedCRD,
		"list.yaml":    "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: example.com/v1, kind: Note, metadata: {name: list, uid: a}}\n",
		"raw.json":     `{"apiVersion": "example.com/v1", "kind": "NoteList", "items": [{"metadata": {"name": "raw"}}]}`,
		"one.json":     `{"apiVersion": "example.com/v1", "kind": "Note", "metadata": {"name": "json"}}`,
		"flow.yaml":    "{apiVersion: example.com/v1, kind: Note, metadata: {name: flow}}",
		"short.yml":    note("yml"),
		"windows.yaml": asPowerShellSaves(note("utf16-a") + "---\n" + note("utf16-b")),
		"config.yaml":  "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: without-namespace}\n",
		"empty.yaml":   "# nothing yet\n",
		"values.yml":   "installCRDs: true\n",
		"kind.yml":     "apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\n",
		"Chart.yml":    "apiVersion: v2\nname: notes\n",
		"names.json":   `["a", "b"]`,
		"README.md":    "kind: of a note",
	}

	for range 2 { // make run applies them again to the same cluster
		m, err := renderWith(t, p.rendered, files)
		succeed(t, err)
		p.run(t, m, func(r *Rehearsal) {
			notes := &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "example.com/v1", "kind": "NoteList"}}
			succeed(t, r.admin.List(t.Context(), notes))
			var got []string
			for _, note := range notes.Items {
				got = append(got, note.GetName())
			}
			if want := []string{"flow", "json", "list", "raw", "utf16-a", "utf16-b", "yml"}; !slices.Equal(got, want) {
				t.Errorf("the cluster has the notes %q, want %q", got, want)
			}

			config := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "ConfigMap"}}
			succeed(t, r.admin.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "without-namespace"}, config))
		})
	}
}

func TestMistakeInAPrerequisiteNamesItsFile(t *testing.T) {
	t.Parallel()
	rendered := renderExample(t)
	const foreignWebhook = "{strategy: Webhook, webhook: {clientConfig: {service: {namespace: other, name: hooks}}}}"
	for _, c := range []struct{ name, right, wrong, want string }{
		{"indentation", "  scope:", " scope:", "document 1"},
		{"no kind", "kind: Custom", "knd: Custom", "is missing apiVersion or kind"},
		{"no version", "apiVersion: api", "apiversoin: api", "is missing apiVersion or kind"},
		{"no object", exportedCRD, "installCRDs: true", "is missing apiVersion or kind"},
		{"no name", "  name: notes", "  nmae: notes", "is missing metadata.name"},
		{"unknown field", "  scope:", "  scoep:", "scoep"},
		{"conversion by another operator", "{strategy: None}", foreignWebhook, "remove the webhook"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, err := renderWith(t, rendered, map[string]string{"notes.yaml": strings.Replace(exportedCRD, c.right, c.wrong, 1)})
			if err == nil {
				var r *Rehearsal
				if r, err = start(t.Context(), Options{Dir: example, Log: t.Output()}, m); err == nil {
					succeed(t, r.Stop())
				}
			}

			file := filepath.Join("test", "prerequisites", "notes.yaml")
			if err == nil || !strings.Contains(err.Error(), file) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q and %q", err, file, c.want)
			}
		})
	}
}
