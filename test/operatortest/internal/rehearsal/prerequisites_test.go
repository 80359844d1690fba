// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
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
  - {lastTransitionTime: "2026-01-05T10:00:00Z", message: no conflicts found,
    reason: NoConflicts, status: "True", type: NamesAccepted}
  storedVersions: [v1]
`

// noteYAML returns the manifest of a Note, the kind that exportedCRD defines.
func noteYAML(name string) string {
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

// renderWithPrerequisites loads a temporary project with the manifests in rendered, which has
// the given files in test/prerequisites.
func renderWithPrerequisites(t *testing.T, rendered string, files map[string]string) (*project.Project, error) {
	dir := t.TempDir()
	harness.Must(t, os.MkdirAll(filepath.Join(dir, "test", "prerequisites"), 0o700))
	for name, text := range files {
		harness.Must(t, os.WriteFile(filepath.Join(dir, "test", "prerequisites", name), []byte(text), 0o600))
	}

	p, err := project.Parse(dir, []byte(rendered))
	if err != nil {
		return nil, err
	}
	p.Dir, p.Layout.IsMigrated, p.HasOwnCA = exampleDir, false, false // run the example's operator
	return p, nil
}

// The objects in a project's test/prerequisites are installed before its operator starts. They may
// be in any common format, and among files that hold no objects.
func TestPrerequisitesAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	example := newPersistentProject(t)
	files := map[string]string{
		"crd.yaml": exportedCRD,
		"list.yaml": `apiVersion: v1
kind: List
items:
- {apiVersion: example.com/v1, kind: Note, metadata: {name: list, uid: a}}
`,
		"raw.json":     `{"apiVersion": "example.com/v1", "kind": "NoteList", "items": [{"metadata": {"name": "raw"}}]}`,
		"one.json":     `{"apiVersion": "example.com/v1", "kind": "Note", "metadata": {"name": "json"}}`,
		"flow.yaml":    "{apiVersion: example.com/v1, kind: Note, metadata: {name: flow}}",
		"short.yml":    noteYAML("yml"),
		"windows.yaml": asPowerShellSaves(noteYAML("utf16-a") + "---\n" + noteYAML("utf16-b")),
		"config.yaml":  "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: without-namespace}\n",

		// These hold no Kubernetes objects, and are skipped.
		"empty.yaml": "# nothing yet\n",
		"values.yml": "installCRDs: true\n",
		"kind.yml":   "apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\n",
		"Chart.yml":  "apiVersion: v2\nname: notes\n",
		"names.json": `["a", "b"]`,
		"README.md":  "kind: of a note",
	}

	for range 2 { // make run applies them again to the same cluster
		p, err := renderWithPrerequisites(t, example.rendered, files)
		harness.Must(t, err)

		example.run(t, p, func(rehearsal *Rehearsal) {
			notes := &unstructured.UnstructuredList{}
			notes.SetAPIVersion("example.com/v1")
			notes.SetKind("NoteList")
			harness.Must(t, rehearsal.admin.List(t.Context(), notes))
			var got []string
			for _, note := range notes.Items {
				got = append(got, note.GetName())
			}
			want := []string{"flow", "json", "list", "raw", "utf16-a", "utf16-b", "yml"}
			expect.Equal(t, "Notes in the cluster", got, want)

			// As with kubectl, an object without a namespace goes into "default".
			key := client.ObjectKey{Namespace: "default", Name: "without-namespace"}
			harness.Must(t, rehearsal.admin.Get(t.Context(), key, decodeObject(t, files["config.yaml"])))
		})
	}
}

func TestMistakeInAPrerequisiteNamesItsFile(t *testing.T) {
	t.Parallel()
	rendered := renderExample(t)
	const foreignWebhook = "{strategy: Webhook, webhook: {clientConfig: {service: {namespace: other, name: hooks}}}}"
	// The server calls a conversion webhook only if the CRD has a second version.
	withConversion := strings.NewReplacer("{strategy: None}", foreignWebhook, "  versions:\n", "  versions:\n  - {name: v2}\n")
	const notAnObject = "is missing apiVersion or kind"
	// Each case makes one mistake in exportedCRD.
	for _, tc := range []struct{ name, right, wrong, wantErr string }{
		{name: "indentation", right: "  scope:", wrong: " scope:", wantErr: "document 1"},
		{name: "no kind", right: "kind: Custom", wrong: "knd: Custom", wantErr: notAnObject},
		{name: "no version", right: "apiVersion: api", wrong: "apiversoin: api", wantErr: notAnObject},
		{name: "no object", right: exportedCRD, wrong: "installCRDs: true", wantErr: notAnObject},
		{name: "no name", right: "  name: notes", wrong: "  nmae: notes", wantErr: "is missing metadata.name"},
		{name: "unknown field", right: "  scope:", wrong: "  scoep:", wantErr: "scoep"},
		{
			name:  "conversion by another operator",
			right: exportedCRD, wrong: withConversion.Replace(exportedCRD), wantErr: "remove the webhook",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			files := map[string]string{"notes.yaml": replaceOnce(t, exportedCRD, tc.right, tc.wrong)}

			p, err := renderWithPrerequisites(t, rendered, files)
			if err == nil { // Some mistakes show only during the installation.
				err = tryToStart(t, p, noDataDir)
			}

			wantErrorWith(t, err, filepath.Join("test", "prerequisites", "notes.yaml"), tc.wantErr)
		})
	}
}
