// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest_test

import (
	"encoding/binary"
	"fmt"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"unicode/utf16"

	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/webhook/local"
)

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

// manifestReader is a user of the reader for manifests.
type manifestReader struct {
	sample string
	patch  string // the end of a kustomize patch
	read   func(path string) ([]client.Object, error)
}

var manifestReaders = map[string]manifestReader{
	"CRDs": {crdManifest, "spec: {conversion: {strategy: Webhook}}\n", func(path string) ([]client.Object, error) {
		o := envtest.CRDInstallOptions{Paths: []string{path}, ErrorIfPathMissing: true}
		err := envtest.ReadCRDFiles(&o)
		return asObjects(o.CRDs), err
	}},
	"webhooks": {webhookManifest, "webhooks: [{name: one.example.com, failurePolicy: Ignore}]\n", func(path string) ([]client.Object, error) {
		o := envtest.WebhookInstallOptions{Paths: []string{path}, LocalServingPort: 1, LocalServingCertDir: "unused", LocalServingCAData: []byte("unused")}
		err := o.PrepWithoutInstalling()
		return asObjects(o.MutatingWebhooks), err
	}},
	"local": {webhookManifest, "", func(path string) ([]client.Object, error) {
		w, err := local.New(path)
		if err != nil {
			return nil, err
		}
		return w.Configurations, nil
	}},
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
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

// TestManifestVariants writes two objects in many ways. Each gives the same objects, or a message that says why not.
func TestManifestVariants(t *testing.T) {
	for user, r := range manifestReaders {
		a, b := strings.Replace(r.sample, "NAME", "a", 1), strings.Replace(r.sample, "NAME", "b", 1)
		both, jsonA, jsonB := a+"---\n"+b, inJSON(t, a), inJSON(t, b)
		read := func(text string) ([]client.Object, error) {
			return r.read(filepath.Join(folder(t, map[string]string{"m.yaml": text}), "m.yaml"))
		}
		want, err := read(both)
		if err != nil || len(want) != 2 || !strings.HasPrefix(want[1].GetAnnotations()["note"], "Größe 🚣") {
			t.Fatalf("%s: got %v, %v", user, want, err)
		}
		version, kind := want[0].GetObjectKind().GroupVersionKind().ToAPIVersionAndKind()
		list := func(version, kind, items string) string {
			return fmt.Sprintf(`{"apiVersion":%q,"kind":%q,"items":[%s]}`, version, kind, items)
		}
		head := fmt.Sprintf(`"apiVersion":%q,"kind":%q,`, version, kind)
		for name, text := range map[string]string{
			"CRLF":                  strings.ReplaceAll(both, "\n", "\r\n"),
			"CR":                    strings.ReplaceAll(both, "\n", "\r"),
			"byte order mark":       "\uFEFF" + both,
			"joined, with marks":    "\uFEFF---\n" + a + "\uFEFF---\n" + b,
			"UTF-16 LE":             inUTF16(binary.LittleEndian, "\uFEFF"+strings.ReplaceAll(both, "\n", "\r\n")),
			"UTF-16 BE":             inUTF16(binary.BigEndian, "\uFEFF"+both),
			"Latin-1 in a comment":  "# \xa9\n" + both,
			"empty documents":       "---\n# nothing\n--- # more\n" + both + "...\n---\nnull\n---",
			"keys in capitals":      strings.NewReplacer("kind:", "Kind:", "metadata:", "Metadata:").Replace(both),
			"a number for a string": strings.ReplaceAll(both, `"1"`, "1"),
			"JSON":                  jsonA + jsonB,
			"JSON with a mark":      "\uFEFF" + jsonA + "\n" + jsonB,
			"JSON documents":        jsonA + "\n---\n" + jsonB,
			"JSON with escapes":     strings.NewReplacer("/", `\/`, "🚣", `\ud83d\udea3`).Replace(jsonA + jsonB),
			"JSON with decimals":    strings.Replace(jsonA, ":20", ":20.0", 1) + strings.Replace(jsonB, ":20", ":2e1", 1),
			"List":                  list("v1", "List", jsonA+","+jsonB),
			"LIST":                  list("v1", "LIST", jsonA+","+jsonB),
			"List in a List":        list("v1", "List", jsonA+","+list("v1", "List", jsonB)),
			"List from the server":  list(version, kind+"List", strings.ReplaceAll(jsonA+","+jsonB, head, "")),
		} {
			if got, err := read(text); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s, %s: got %v and %d objects: %v", user, name, err, len(got), got)
			}
		}
		for name, c := range map[string]struct{ text, says string }{
			"empty":                 {"# nothing\n", "no objects to install|there are none"},
			"a JSON array":          {"[" + jsonA + "]", "no objects to install|is not a webhook configuration"},
			"kind in small letters": {strings.Replace(both, kind, strings.ToLower(kind), 1), strings.ToLower(kind)},
			"a misspelt field":      {strings.Replace(both, "labels", "lables", 1), "unknown field.*lables"},
			"no separator":          {a + b, "separate objects with ---"},
			"Latin-1":               {strings.ReplaceAll(both, "ö", "\xf6"), "UTF-8"},
			"UTF-16 without a mark": {inUTF16(binary.LittleEndian, both), "UTF-8"},
			"broken":                {both + "---\na: [b", "m.yaml.*document 3"},
		} {
			before := logged.len()
			_, err := read(c.text)
			if said := fmt.Sprint(err, logged.since(before, t.Name())); !regexp.MustCompile(c.says).MatchString(said) {
				t.Errorf("%s, %s: no %q in %s", user, name, c.says, said)
			}
		}
	}
}

// TestManifestFolders reads folders in which kustomize and editors have left their files.
func TestManifestFolders(t *testing.T) {
	for _, user := range []string{"CRDs", "webhooks"} {
		r := manifestReaders[user]
		want, err := r.read(folder(t, map[string]string{"m.yaml": r.sample}))
		if err != nil || len(want) != 1 {
			t.Fatalf("%s: got %v, %v", user, want, err)
		}
		head, _, _ := strings.Cut(r.sample, "  labels")
		for name, files := range map[string]map[string]string{
			"capitals":           {"M.YAML": r.sample},
			"capitals, not YAML": {"m.yaml": r.sample, "TEMPLATE.YAML": "a: [b"},
			"a backup":           {"m.yaml": r.sample, "m.yaml~": strings.Replace(r.sample, "NAME", "old", 1)},
			"patches":            {"a.yaml": head + r.patch, "m.yaml": r.sample, "y.yaml": head, "z.yaml": head + r.patch},
			"an old patch":       {"m.yaml": r.sample, "z.yaml": strings.Replace(head, "/v1", "/v1beta1", 1)},
			"other files":        {"m.yaml": r.sample, "kustomization.yaml": "resources: [m.yaml]", "p.yaml": "- op: remove", "v.yaml": "kind: [1]\nitems: 2"},
			"the last one wins":  {"a.yaml": strings.Replace(r.sample, "20", "10", 1), "m.yaml": r.sample},
		} {
			if got, err := r.read(folder(t, files)); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s, %s: got %v and %d objects: %v", user, name, err, len(got), got)
			}
		}
	}
}
