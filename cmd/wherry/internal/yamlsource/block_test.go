// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlsource

import "testing"

// BlockStyle changes the layout, but neither the data nor what a comment refers to.
func TestBlockStyle(t *testing.T) {
	const markers = "resources:\n# +marker\n\npatches:\n#- path: a\n"
	for name, tc := range map[string]struct{ input, want string }{
		"nested":             {"a: [{b: c, d: [e]}]\n", "a:\n- b: c\n  d:\n  - e\n"},
		"empty collections":  {"a: {b: {}, c: []}\n", "a:\n  b: {}\n  c: []\n"},
		"necessary quotes":   {`{"no": "123"}`, "\"no\": \"123\"\n"},
		"alias":              {"a: &x {b: c}\nd: *x\n", "a:\n  b: c\nd:\n  b: c\n"},
		"alias of a scalar":  {"a: &x b\nc: *x\n", "a: b\nc: b\n"},
		"documents":          {"# one\na: [b]\n---\n# two\nc: d\n", "# one\na:\n- b\n---\n# two\nc: d\n"},
		"comment of a field": {"a: {b: c} # why\nd: e\n", "a: # why\n  b: c\nd: e\n"},
		"comment of an item": {"- {a: b, c: d} # why\n- e\n", "- a: b\n  c: d # why\n- e\n"},
		"patch":              {"patch: '{a: {b: c}}'\n", "patch: |-\n  a:\n    b: c\n"},
		"JSON patch":         {`patch: '[{"value": []}]'`, "patch: |-\n  - value: []\n"},
		"the verb patch":     {"[patch, 'a']\n", "- patch\n- 'a'\n"},
		"nothing to convert": {markers, markers},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := BlockStyle([]byte(tc.input))

			if err != nil || string(got) != tc.want {
				t.Errorf("got %q and the error %v, want %q", got, err, tc.want)
			}
		})
	}
}

// A mistake in a template must not give a project an empty file or patch.
func TestBlockStyleRejectsInvalidYAML(t *testing.T) {
	for name, input := range map[string]string{"file": "a: [", "patch": "patch: '{a'"} {
		if got, err := BlockStyle([]byte(input)); err == nil {
			t.Errorf("invalid %s: got %q, want an error", name, got)
		}
	}
}

// A patch is not added again if the file has it in another style.
func TestAddAPatchInAnotherStyle(t *testing.T) {
	const (
		item        = "- target:\n    kind: A\n  patch: |-\n    a: b\n"
		same        = "patches:\n- {target: {kind: A}, patch: '{a: b}'}\n"
		otherPatch  = "patches:\n- {target: {kind: A}, patch: '{a: c}'}\n"
		otherTarget = "patches:\n- {target: {kind: B}, patch: '{a: b}'}\n"
		noTarget    = "patches:\n- {patch: '{a: b}'}\n"
	)
	add := func(f *File) error { return Kustomization{f}.Add(item) }

	runEditCases(t, add, map[string]editCase{
		"same":         {input: same, want: same},
		"other patch":  {input: otherPatch, want: otherPatch + item},
		"other target": {input: otherTarget, want: otherTarget + item},
		"no target":    {input: noTarget, want: noTarget + item},
	})
}
