// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlsource

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
)

// check makes an edit, and compares the text. An empty want means that the edit must find no place, and change nothing.
func check(t *testing.T, before, want string, edit func(*File) error) {
	t.Helper()
	file, err := Parse("k.yaml", []byte(before))
	if err != nil {
		t.Fatal(err)
	}
	err = edit(file)
	if want == "" && errors.Is(err, ErrNoPlace) && strings.HasPrefix(err.Error(), "k.yaml: ") {
		want, err = before, nil
	}
	if got := string(file.Bytes()); got != want || err != nil {
		t.Errorf("from %q\n got %q, %v\nwant %q", before, got, err, want)
	}
}

var additions = map[string]string{
	"resources:\n- a\n# marker\npatches:\n":               "resources:\n- a\n- new\n# marker\npatches:\n",
	"resources:\n    -   a # why\n\nkind: K":              "resources:\n    -   a # why\n    - new\n\nkind: K",
	"resources:\n- a":                                     "resources:\n- a\n- new\n",
	"  resources:\n  - a\n":                               "  resources:\n  - a\n  - new\n",
	"resources:\n-\n  a\n- >-\n  b\n":                     "resources:\n-\n  a\n- >-\n  b\n- new\n",
	"\"resources\": &all\n- a\n":                          "\"resources\": &all\n- a\n- new\n",
	"resources: # none\npatches:\n  - {path: a}\n":        "resources: # none\n  - new\npatches:\n  - {path: a}\n",
	"resources: ~ # none\n":                               "resources: [new] # none\n",
	"resources: []\n":                                     "resources: [new]\n",
	"resources: [größe, 'it''s', \"]\"] # [x]\n":          "resources: [größe, 'it''s', \"]\", new] # [x]\n",
	"resources:\n  [\n    a, # why\n  ]\n":                "resources:\n  [\n    a, # why\n    new,\n  ]\n",
	"{\n \"resources\": [\n  \"a\" # why\n ]\n}\n":        "{\n \"resources\": [\n  \"a\", # why\n  new\n ]\n}\n",
	"{kind: K}\n":                                         "{resources: [new], kind: K}\n",
	"kind: K\n":                                           "kind: K\nresources:\n- new\n",
	"# nothing\n":                                         "# nothing\nresources:\n- new\n",
	"# head\n---\nkind: K\n...\n---\nresources: []\n":     "# head\n---\nkind: K\nresources:\n- new\n...\n---\nresources: []\n",
	"resources:\n  - a\n  # - new\n  - b\n#- newer\n":     "resources:\n  - a\n  - new\n  - b\n#- newer\n",
	"note: |\n  resources:\n  - a\nresources:\n- b\n":     "note: |\n  resources:\n  - a\nresources:\n- b\n- new\n",
	"resources: [\"./new/\"]\n":                           "resources: [\"./new/\"]\n",
	"base: &base [a]\nresources: *base\n":                 "",
	"base: &base {resources: [a]}\n<<: *base\n":           "",
	"resources: text\n":                                   "",
	"resources: [a]\nresources: [b]\n":                    "",
	"- a\n":                                               "",
	"\xff\xfer\x00:\x00 \x00a\x00\n\x00":                  "",
	"patches:\n- patch: |\n    # kept\nresources:\n- a\n": "patches:\n- patch: |\n    # kept\nresources:\n- a\n- new\n",
}

func TestAddAResource(t *testing.T) {
	for before, want := range additions {
		check(t, before, want, func(f *File) error { return Kustomization{f}.Add("- new\n") })
	}
}

func TestAddAPatch(t *testing.T) {
	for before, want := range map[string]string{
		"patches:\n#- path: a\n#  target:\n#    kind: K\n": "patches:\n- path: a\n  target:\n    kind: K\n",
		"patches:\n  - patch: |\n      x\n\n      # y\n# z\n": "patches:\n  - patch: |\n      x\n\n      # y\n" +
			"  - path: a\n    target:\n      kind: K\n# z\n",
		"patches: [{path: b}]\n":           "patches: [{path: b}, {path: a, target: {kind: K}}]\n",
		"patches: [{path: a, other: b}]\n": "patches: [{path: a, other: b}]\n",
	} {
		check(t, before, want, func(f *File) error { return Kustomization{f}.Add("- path: a\n  target:\n    kind: K\n") })
	}
}

func TestRemoveAResource(t *testing.T) {
	for before, want := range map[string]string{
		"resources:\n  - a\n  - \"old\" # why\n  # marker\n": "resources:\n  - a\n  # marker\n",
		"resources:\n- ./old\nkind: K\n":                     "resources:\nkind: K\n",
		"resources: [old, a, older]\n":                       "resources: [a, older]\n",
		"resources: [a, old]\n":                              "resources: [a]\n",
		"resources: [ old ]\n":                               "resources: [ ]\n",
		"resources: [\n  a, # why\n  old,\n]\n":              "resources: [\n  a, # why\n]\n",
		"base: &base [old]\nresources: *base\n":              "",
		"resources:\n- &old old\nother: *old\n":              "",
	} {
		check(t, before, want, func(f *File) error { return Kustomization{f}.Remove("old") })
	}
}

func TestSetAName(t *testing.T) {
	for before, want := range map[string]string{
		"metadata:\n    labels: {name: a}\n    name: a # why\n": "metadata:\n    labels: {name: a}\n    name: \"no\" # why\n",
		"{ü: ü, metadata: {name: 'a''b'}}":                      "{ü: ü, metadata: {name: 'no'}}",
		"metadata:\n  name:\n    a\n":                           "metadata:\n  name:\n    \"no\"\n",
		"metadata: {name: &a a}\nspec: *a\n":                    "",
		"spec: &a a\nmetadata: {name: *a}\n":                    "",
		"kind: K\n":                                             "",
	} {
		check(t, before, want, func(f *File) error { return f.Objects()[0].Set("no", "metadata", "name") })
	}
}

// Whatever parses is either edited or refused.
func TestMangledFiles(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	parts := []string{" ", "\n", "\r", "\t", "#", "- ", "[", "]", "{", "}", ",", ": ", "'", "\"", "|"}
	parts = append(parts, "&a ", "*a", "!!str ", "---\n", "\u2028", "? ")
	for _, seed := range []string{"resources:\n- a\n- b\nkind: K\n", "resources: [a,\n  b]\n", "{resources: , kind: K}", "kind: K\n"} {
		for range 1000 {
			text := seed
			for range 1 + random.IntN(3) {
				at := random.IntN(len(text) + 1)
				text = text[:at] + parts[random.IntN(len(parts))] + text[at:]
			}
			file, err := Parse("k.yaml", []byte(text))
			if err != nil {
				continue
			}
			k := Kustomization{file}
			err = k.Add("- new\n")
			if (err == nil) != k.Has("new") || err != nil && !errors.Is(err, ErrNoPlace) {
				t.Fatalf("add to %q: %v\n%s", text, err, file.Bytes())
			}
			err = k.Remove("a")
			if (err == nil) == k.Has("a") {
				t.Fatalf("remove from %q: %v\n%s", text, err, file.Bytes())
			}
			for _, object := range file.Objects() {
				_ = object.Set("Other", "kind") // it must not panic
			}
		}
	}
}
