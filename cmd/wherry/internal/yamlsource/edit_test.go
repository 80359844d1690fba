// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlsource

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
)

// An editCase is a YAML file before and after an edit. An edit keeps the user's layout and comments.
// Where it cannot do so safely, it refuses with ErrNoPlace and changes nothing.
type editCase struct {
	input, want string
	wantRefused bool
}

func runEditCases(t *testing.T, edit func(*File) error, cases map[string]editCase) {
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			file, err := Parse("k.yaml", []byte(tc.input))
			if err != nil {
				t.Fatal(err)
			}

			err = edit(file)

			want := tc.want
			if tc.wantRefused {
				want = tc.input
				if !errors.Is(err, ErrNoPlace) || !strings.HasPrefix(err.Error(), "k.yaml: ") {
					t.Errorf("got error %v, want ErrNoPlace with the name of the file", err)
				}
			} else if err != nil {
				t.Errorf("the edit failed: %v", err)
			}
			if got := string(file.Bytes()); got != want {
				t.Errorf("file after the edit:\n got %q\nwant %q", got, want)
			}
		})
	}
}

func TestAddAResource(t *testing.T) {
	addNew := func(f *File) error { return Kustomization{f}.Add("- new\n") }

	// Lists in block style.
	runEditCases(t, addNew, map[string]editCase{
		"no final newline":  {input: "resources:\n- a", want: "resources:\n- a\n- new\n"},
		"indented document": {input: "  resources:\n  - a\n", want: "  resources:\n  - a\n  - new\n"},
		"above a trailing comment": {
			input: "resources:\n- a\n# marker\npatches:\n",
			want:  "resources:\n- a\n- new\n# marker\npatches:\n",
		},
		"indented list": {
			input: "resources:\n    -   a # why\n\nkind: K",
			want:  "resources:\n    -   a # why\n    - new\n\nkind: K",
		},
		"items of several lines": {
			input: "resources:\n-\n  a\n- >-\n  b\n",
			want:  "resources:\n-\n  a\n- >-\n  b\n- new\n",
		},
		"quoted key and an anchor": {
			input: "\"resources\": &all\n- a\n",
			want:  "\"resources\": &all\n- a\n- new\n",
		},
		"commented-out item is enabled": {
			input: "resources:\n  - a\n  # - new\n  - b\n#- newer\n",
			want:  "resources:\n  - a\n  - new\n  - b\n#- newer\n",
		},
		"list inside a string is ignored": {
			input: "note: |\n  resources:\n  - a\nresources:\n- b\n",
			want:  "note: |\n  resources:\n  - a\nresources:\n- b\n- new\n",
		},
		"comment inside a string is kept": {
			input: "patches:\n- patch: |\n    # kept\nresources:\n- a\n",
			want:  "patches:\n- patch: |\n    # kept\nresources:\n- a\n- new\n",
		},
	})

	// Lists in flow style.
	runEditCases(t, addNew, map[string]editCase{
		"empty list":     {input: "resources: []\n", want: "resources: [new]\n"},
		"already listed": {input: "resources: [\"./new/\"]\n", want: "resources: [\"./new/\"]\n"},
		"non-ASCII text, quotes and brackets": {
			input: "resources: [größe, 'it''s', \"]\"] # [x]\n",
			want:  "resources: [größe, 'it''s', \"]\", new] # [x]\n",
		},
		"trailing comma": {
			input: "resources:\n  [\n    a, # why\n  ]\n",
			want:  "resources:\n  [\n    a, # why\n    new,\n  ]\n",
		},
		"no trailing comma": {
			input: "{\n \"resources\": [\n  \"a\" # why\n ]\n}\n",
			want:  "{\n \"resources\": [\n  \"a\", # why\n  new\n ]\n}\n",
		},
	})

	// Files without a list.
	runEditCases(t, addNew, map[string]editCase{
		"null":               {input: "resources: ~ # none\n", want: "resources: [new] # none\n"},
		"flow mapping":       {input: "{kind: K}\n", want: "{resources: [new], kind: K}\n"},
		"block mapping":      {input: "kind: K\n", want: "kind: K\nresources:\n- new\n"},
		"no value in braces": {input: "{resources:  , kind: K}\n", want: "{resources: [new], kind: K}\n"},
		"only a comment":     {input: "# nothing\n", want: "# nothing\nresources:\n- new\n"},
		"indented like another list": {
			input: "resources: # none\npatches:\n  - {path: a}\n",
			want:  "resources: # none\n  - new\npatches:\n  - {path: a}\n",
		},
		"only the first document counts": {
			input: "# head\n---\nkind: K\n...\n---\nresources: []\n",
			want:  "# head\n---\nkind: K\nresources:\n- new\n...\n---\nresources: []\n",
		},
	})

	// Files that cannot be edited safely.
	runEditCases(t, addNew, map[string]editCase{
		"alias":          {input: "base: &base [a]\nresources: *base\n", wantRefused: true},
		"after an alias": {input: "base: &base a\nresources: [*base]\n", wantRefused: true},
		"merge key":      {input: "base: &base {resources: [a]}\n<<: *base\n", wantRefused: true},
		"not a list":     {input: "resources: text\n", wantRefused: true},
		"duplicate key":  {input: "resources: [a]\nresources: [b]\n", wantRefused: true},
		"not a mapping":  {input: "- a\n", wantRefused: true},
		"UTF-16":         {input: "\xff\xfer\x00:\x00 \x00a\x00\n\x00", wantRefused: true},
	})
}

// An item that is inserted into brackets gets a line of its own only if the next item has one.
func TestInsertBeforeAnItem(t *testing.T) {
	insertSecond := func(f *File) error { return f.List("resources").Insert(1, "- new\n") }

	runEditCases(t, insertSecond, map[string]editCase{
		"one line":          {input: "resources: [a, b]\n", want: "resources: [a, new, b]\n"},
		"one item per line": {input: "resources: [\n  a,\n  b\n]\n", want: "resources: [\n  a,\n  new,\n  b\n]\n"},
	})
}

func TestAddAPatch(t *testing.T) {
	addPatch := func(f *File) error { return Kustomization{f}.Add("- path: a\n  target:\n    kind: K\n") }

	runEditCases(t, addPatch, map[string]editCase{
		"commented-out patch is enabled": {
			input: "patches:\n#- path: a\n#  target:\n#    kind: K\n",
			want:  "patches:\n- path: a\n  target:\n    kind: K\n",
		},
		"after a string whose last line looks like a comment": {
			input: "patches:\n  - patch: |\n      x\n\n      # y\n# z\n",
			want: "patches:\n  - patch: |\n      x\n\n      # y\n" +
				"  - path: a\n    target:\n      kind: K\n# z\n",
		},
		"flow style": {
			input: "patches: [{path: b}]\n",
			want:  "patches: [{path: b}, {path: a, target: {kind: K}}]\n",
		},
		"path is already listed": {
			input: "patches: [{path: a, other: b}]\n",
			want:  "patches: [{path: a, other: b}]\n",
		},
	})
}

func TestRemoveAResource(t *testing.T) {
	removeOld := func(f *File) error { return Kustomization{f}.Remove("old") }

	runEditCases(t, removeOld, map[string]editCase{
		"with only its own comment": {
			input: "resources:\n  - a\n  - \"old\" # why\n  # marker\n",
			want:  "resources:\n  - a\n  # marker\n",
		},
		"flow item on its own line": {
			input: "resources: [\n  a, # why\n  old,\n]\n",
			want:  "resources: [\n  a, # why\n]\n",
		},
		"equivalent path":   {input: "resources:\n- ./old\nkind: K\n", want: "resources:\nkind: K\n"},
		"first flow item":   {input: "resources: [old, a, older]\n", want: "resources: [a, older]\n"},
		"last flow item":    {input: "resources: [a, old]\n", want: "resources: [a]\n"},
		"only flow item":    {input: "resources: [ old ]\n", want: "resources: [ ]\n"},
		"alias":             {input: "base: &base [old]\nresources: *base\n", wantRefused: true},
		"alias in brackets": {input: "base: &base old\nresources: [*base]\n", wantRefused: true},
		"anchor in use":     {input: "resources:\n- &old old\nother: *old\n", wantRefused: true},
	})
}

func TestSetAName(t *testing.T) {
	// The new name needs quotes, because YAML 1.1 reads a plain "no" as a boolean.
	setName := func(f *File) error { return f.Objects()[0].Set("no", "metadata", "name") }

	runEditCases(t, setName, map[string]editCase{
		"label with the same key stays": {
			input: "metadata:\n    labels: {name: a}\n    name: a # why\n",
			want:  "metadata:\n    labels: {name: a}\n    name: \"no\" # why\n",
		},
		"single quotes after non-ASCII text": {
			input: "{ü: ü, metadata: {name: 'a''b'}}",
			want:  "{ü: ü, metadata: {name: 'no'}}",
		},
		"on the next line": {input: "metadata:\n  name:\n    a\n", want: "metadata:\n  name:\n    \"no\"\n"},
		"anchor in use":    {input: "metadata: {name: &a a}\nspec: *a\n", wantRefused: true},
		"alias":            {input: "spec: &a a\nmetadata: {name: *a}\n", wantRefused: true},
		"no such field":    {input: "kind: K\n", wantRefused: true},
	})
}

// TestMangledFiles inserts one to three random pieces of YAML syntax into small files. If the result
// still parses, an edit must succeed exactly when it takes effect. The seed is fixed, so every run
// has the same cases.
func TestMangledFiles(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pieces := []string{
		" ", "\n", "\r", "\t", "#", "- ", "[", "]", "{", "}", ",", ": ", "'", "\"", "|",
		"&a ", "*a", "!!str ", "---\n", "\u2028", "? ",
	}
	for _, original := range []string{
		"resources:\n- a\n- b\nkind: K\n", "resources: [a,\n  b]\n", "{resources: , kind: K}", "kind: K\n",
	} {
		for range 1000 {
			text := original
			for range 1 + random.IntN(3) {
				at := random.IntN(len(text) + 1)
				text = text[:at] + pieces[random.IntN(len(pieces))] + text[at:]
			}
			wantEditedOrRefused(t, text)
		}
	}
}

func wantEditedOrRefused(t *testing.T, text string) {
	file, err := Parse("k.yaml", []byte(text))
	if err != nil {
		return // there is nothing to edit
	}
	kustomization := Kustomization{file}

	err = kustomization.Add("- new\n")
	if err != nil && !errors.Is(err, ErrNoPlace) {
		t.Fatalf("Add to %q = %v, want nil or ErrNoPlace", text, err)
	}
	if added := kustomization.Has("new"); added != (err == nil) {
		t.Fatalf("Add to %q = %v, but added is %t:\n%s", text, err, added, file.Bytes())
	}

	err = kustomization.Remove("a")
	if removed := !kustomization.Has("a"); removed != (err == nil) {
		t.Fatalf("Remove from %q = %v, but removed is %t:\n%s", text, err, removed, file.Bytes())
	}

	for _, object := range file.Objects() {
		_ = object.Set("Other", "kind") // it may fail, but must not panic
	}
}
