// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest_test

import (
	"encoding/binary"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf16"

	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/webhook/local"
)

// The samples contain what a careless decoder damages: non-ASCII text, a quoted number, a document
// separator inside a string, and an integer beyond 2^53.
const (
	crdManifest = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: NAME
  labels: {release: "1"}
  annotations:
    note: |
      Größe 🚣
      ---
spec:
  group: example.com
  names: {kind: Widget}
  versions:
  - schema: {openAPIV3Schema: {minLength: 20, maxLength: 9007199254740993}}
`
	webhookManifest = `apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: NAME
  labels: {release: "1"}
  annotations: {note: Größe 🚣}
webhooks:
- name: one.example.com
  timeoutSeconds: 20
  clientConfig: {url: "https://127.0.0.1/one"}
`
)

// A manifestReader is one of the APIs that read manifest files.
type manifestReader struct {
	sample string // a manifest that it accepts, with the placeholder NAME
	patch  string // the body of a kustomize patch for the sample
	read   func(path string) ([]client.Object, error)
}

var manifestReaders = map[string]manifestReader{
	"CRDs": {
		sample: crdManifest, read: readCRDManifests,
		patch: "spec: {conversion: {strategy: Webhook}}\n",
	},
	"webhooks": {
		sample: webhookManifest, read: readWebhookManifests,
		patch: "webhooks: [{name: one.example.com, failurePolicy: Ignore}]\n",
	},
	"local": {sample: webhookManifest, read: readLocalWebhookManifests},
}

func readCRDManifests(path string) ([]client.Object, error) {
	options := envtest.CRDInstallOptions{Paths: []string{path}, ErrorIfPathMissing: true}
	err := envtest.ReadCRDFiles(&options)
	return asObjects(options.CRDs), err
}

func readWebhookManifests(path string) ([]client.Object, error) {
	options := envtest.WebhookInstallOptions{
		Paths: []string{path},
		// A fixed port and CA make the results comparable.
		LocalServingPort: 1, LocalServingCertDir: "unused", LocalServingCAData: []byte("unused"),
	}
	err := options.PrepWithoutInstalling()
	return asObjects(options.MutatingWebhooks), err
}

func readLocalWebhookManifests(path string) ([]client.Object, error) {
	webhooks, err := local.New(path)
	if err != nil {
		return nil, err
	}
	return webhooks.Configurations, nil
}

func (r manifestReader) sampleNamed(name string) string {
	return strings.Replace(r.sample, "NAME", name, 1)
}

// readText writes text to a temporary file m.yaml, and reads that.
func (r manifestReader) readText(t *testing.T, text string) ([]client.Object, error) {
	dir := folder(t, map[string]string{"m.yaml": text})
	return r.read(filepath.Join(dir, "m.yaml"))
}

func asObjects[T client.Object](list []T) (all []client.Object) {
	for _, o := range list {
		all = append(all, o)
	}
	return all
}

func inUTF16(order binary.AppendByteOrder, text string) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

func inJSON(t *testing.T, text string) string {
	t.Helper()
	out, err := yaml.ToJSON([]byte(text))
	harness.Must(t, err)
	return string(out)
}

// However two objects are written to a file, each reader returns the same as for plain YAML, or
// explains what is wrong.
func TestManifestVariants(t *testing.T) {
	for readerName, reader := range manifestReaders {
		a, b := reader.sampleNamed("a"), reader.sampleNamed("b")
		want, err := reader.readText(t, a+"---\n"+b)
		harness.Must(t, err)
		if len(want) != 2 {
			t.Fatalf("%s: got %d objects from plain YAML, want 2", readerName, len(want))
		}
		firstLine, _, _ := strings.Cut(want[1].GetAnnotations()["note"], "\n")
		expect.Equal(t, readerName+": annotation", firstLine, "Größe 🚣")
		version, kind := want[0].GetObjectKind().GroupVersionKind().ToAPIVersionAndKind()

		for name, text := range equivalentFiles(t, a, b, version, kind) {
			got, err := reader.readText(t, text)

			expect.ErrorIs(t, readerName+", "+name, err, nil)
			expect.Equal(t, readerName+", "+name, got, want)
		}

		for name, file := range mistakenFiles(t, a, b, kind) {
			logStart := logged.len()

			_, err := reader.readText(t, file.text)

			// The log is shared. Lines about this file have the test's name in their path.
			messages := fmt.Sprint(err, logged.since(logStart, t.Name()))
			if !regexp.MustCompile(file.wantPattern).MatchString(messages) {
				t.Errorf("%s, %s: got %s, want a match for %q", readerName, name, messages, file.wantPattern)
			}
		}
	}
}

// equivalentFiles returns other ways to write the YAML manifests a and b into one file.
func equivalentFiles(t *testing.T, a, b, version, kind string) map[string]string {
	both, jsonA, jsonB := a+"---\n"+b, inJSON(t, a), inJSON(t, b)
	list := func(version, kind, items string) string {
		return fmt.Sprintf(`{"apiVersion":%q,"kind":%q,"items":[%s]}`, version, kind, items)
	}
	typeMeta := fmt.Sprintf(`"apiVersion":%q,"kind":%q,`, version, kind)

	return map[string]string{
		"CRLF":                 strings.ReplaceAll(both, "\n", "\r\n"),
		"CR":                   strings.ReplaceAll(both, "\n", "\r"),
		"byte order mark":      "\uFEFF" + both,
		"joined, with marks":   "\uFEFF---\n" + a + "\uFEFF---\n" + b,
		"UTF-16 LE":            inUTF16(binary.LittleEndian, "\uFEFF"+strings.ReplaceAll(both, "\n", "\r\n")),
		"UTF-16 BE":            inUTF16(binary.BigEndian, "\uFEFF"+both),
		"Latin-1 in a comment": "# \xa9\n" + both,

		"empty documents":       "---\n# nothing\n--- # more\n" + both + "...\n---\nnull\n---",
		"keys in capitals":      strings.NewReplacer("kind:", "Kind:", "metadata:", "Metadata:").Replace(both),
		"a number for a string": strings.ReplaceAll(both, `"1"`, "1"),

		"JSON":               jsonA + jsonB,
		"JSON with a mark":   "\uFEFF" + jsonA + "\n" + jsonB,
		"JSON documents":     jsonA + "\n---\n" + jsonB,
		"JSON with escapes":  strings.NewReplacer("/", `\/`, "🚣", `\ud83d\udea3`).Replace(jsonA + jsonB),
		"JSON with decimals": strings.Replace(jsonA, ":20", ":20.0", 1) + strings.Replace(jsonB, ":20", ":2e1", 1),

		"List":                 list("v1", "List", jsonA+","+jsonB),
		"LIST":                 list("v1", "LIST", jsonA+","+jsonB),
		"List in a List":       list("v1", "List", jsonA+","+list("v1", "List", jsonB)),
		"List from the server": list(version, kind+"List", strings.ReplaceAll(jsonA+","+jsonB, typeMeta, "")),
	}
}

type mistakenFile struct {
	text        string
	wantPattern string // a regular expression for the error or the log
}

// mistakenFiles returns wrong ways to write the YAML manifests a and b into one file.
func mistakenFiles(t *testing.T, a, b, kind string) map[string]mistakenFile {
	both, lowerKind := a+"---\n"+b, strings.ToLower(kind)
	return map[string]mistakenFile{
		"empty": {text: "# nothing\n", wantPattern: "no objects to install|there are none"},
		"a JSON array": {
			text:        "[" + inJSON(t, a) + "]",
			wantPattern: "no objects to install|is not a webhook configuration",
		},
		"a misspelt field": {
			text:        strings.Replace(both, "labels", "lables", 1),
			wantPattern: "unknown field.*lables",
		},
		"kind in lower case":    {text: strings.Replace(both, kind, lowerKind, 1), wantPattern: lowerKind},
		"Latin-1":               {text: strings.ReplaceAll(both, "ö", "\xf6"), wantPattern: "UTF-8"},
		"UTF-16 without a mark": {text: inUTF16(binary.LittleEndian, both), wantPattern: "m.yaml.*document 1"},
		"no separator":          {text: a + b, wantPattern: "m.yaml.*separate objects with ---"},
		"broken":                {text: both + "---\na: [b", wantPattern: "m.yaml.*document 3"},
	}
}

// Files that kustomize and editors leave in a directory do not change the object that is read.
func TestManifestFolders(t *testing.T) {
	for _, readerName := range []string{"CRDs", "webhooks"} {
		reader := manifestReaders[readerName]
		sample := reader.sample
		want, err := reader.read(folder(t, map[string]string{"m.yaml": sample}))
		harness.Must(t, err)
		if len(want) != 1 {
			t.Fatalf("%s: got %d objects from the sample alone, want 1", readerName, len(want))
		}

		header, _, _ := strings.Cut(sample, "  labels") // only apiVersion, kind and name
		patch := header + reader.patch
		// Files are read in alphabetical order.
		for name, files := range map[string]map[string]string{
			"capitals":          {"M.YAML": sample},
			"a backup":          {"m.yaml": sample, "m.yaml~": reader.sampleNamed("old")},
			"patches":           {"a.yaml": patch, "m.yaml": sample, "y.yaml": header, "z.yaml": patch},
			"an old patch":      {"m.yaml": sample, "z.yaml": strings.Replace(header, "/v1", "/v1beta1", 1)},
			"the last one wins": {"a.yaml": strings.Replace(sample, "20", "10", 1), "m.yaml": sample},
			"other files": {
				"m.yaml": sample, "kustomization.yaml": "resources: [m.yaml]",
				"p.yaml": "- op: remove", "v.yaml": "kind: [1]\nitems: 2",
			},
		} {
			got, err := reader.read(folder(t, files))

			expect.ErrorIs(t, readerName+", "+name, err, nil)
			expect.Equal(t, readerName+", "+name, got, want)
		}
	}
}
