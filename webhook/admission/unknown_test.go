// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// newerWidget has two fields that the Go type lacks: spec.glow, and the shape of a part.
const newerWidget = `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{},` +
	`"spec":{"colour":"red","glow":true,"limits":{},"parts":[{"name":"a","shape":"round"}],"size":1}}`

func decodeInto(t *testing.T, text string, obj runtime.Object) {
	t.Helper()
	expect.ErrorIs(t, "error of DecodeRaw", admission.NewDecoder(widgets()).DecodeRaw(raw(text), obj), nil)
}

// patchedSpec applies the patch of PatchResponseFromRaw to original, and returns the new spec.
func patchedSpec(t *testing.T, original string, current []byte) string {
	t.Helper()
	operations, err := json.Marshal(admission.PatchResponseFromRaw([]byte(original), current).Patches)
	expect.ErrorIs(t, "error of encoding the patch", err, nil)
	patch, err := jsonpatch.DecodePatch(operations)
	expect.ErrorIs(t, "error of decoding the patch", err, nil)
	patched, err := patch.Apply([]byte(original))
	expect.ErrorIs(t, "error of applying the patch", err, nil)

	var result unstructured.Unstructured
	expect.ErrorIs(t, "error of decoding the result", result.UnmarshalJSON(patched), nil)
	return string(encode(t, result.Object["spec"]))
}

func encode[T any](t *testing.T, value T) []byte {
	t.Helper()
	text, err := json.Marshal(value)
	expect.ErrorIs(t, "error of Marshal", err, nil)
	return text
}

// A handler's patch has its own changes, but removes no field merely because the Go type lacks it.
func TestPatchFromRawKeepsUnknownFields(t *testing.T) {
	const part = `{"name":"a","shape":"round"}`
	tests := map[string]struct {
		change func(*WidgetSpec)
		suffix string
		want   string
	}{
		"no change": {
			change: func(*WidgetSpec) {},
			want:   `{"colour":"red","glow":true,"limits":{},"parts":[` + part + `],"size":1}`,
		},
		"known field is removed, and an Encoder adds a newline": {
			change: func(spec *WidgetSpec) { spec.Size = 0 },
			suffix: "\n",
			want:   `{"colour":"red","glow":true,"limits":{},"parts":[` + part + `]}`,
		},
		"item is inserted": {
			change: func(spec *WidgetSpec) { spec.Parts = slices.Insert(spec.Parts, 0, WidgetPart{Name: "b"}) },
			want:   `{"colour":"red","glow":true,"limits":{},"parts":[{"name":"b"},` + part + `],"size":1}`,
		},
		"item is removed": {
			change: func(spec *WidgetSpec) { spec.Parts = nil },
			want:   `{"colour":"red","glow":true,"limits":{},"size":1}`,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			var widget Widget
			decodeInto(t, newerWidget, &widget)
			tc.change(&widget.Spec)

			got := patchedSpec(t, newerWidget, append(encode(t, &widget), tc.suffix...))

			expect.Equal(t, "spec", got, tc.want)
		})
	}
}

// A patch with very many operations replaces the whole spec, which must keep unknown fields too.
func TestLargePatchFromRawKeepsUnknownFields(t *testing.T) {
	original := strings.Replace(newerWidget, `"size":1`, `"tags":["a"]`, 1)
	var widget Widget
	decodeInto(t, original, &widget)
	widget.Spec.Tags = slices.Repeat([]string{"b"}, 2000)

	got := patchedSpec(t, original, encode(t, &widget))

	expect.Equal(t, "has spec.glow", strings.Contains(got, `"glow":true`), true)
}

// A handler that can see a field may remove it, although another webhook's Go type lacks it.
func TestPatchFromRawRemovesFieldsOnPurpose(t *testing.T) {
	decodeInto(t, newerWidget, &Widget{})

	t.Run("unstructured object", func(t *testing.T) {
		var widget unstructured.Unstructured
		decodeInto(t, newerWidget, &widget)
		unstructured.RemoveNestedField(widget.Object, "spec", "glow")
		unstructured.RemoveNestedField(widget.Object, "spec", "parts")

		expect.Equal(t, "spec", patchedSpec(t, newerWidget, encode(t, &widget)), `{"colour":"red","limits":{},"size":1}`)
	})

	t.Run("Go type of another version", func(t *testing.T) {
		// A type that has spec.glow with omitempty gives the same text as Widget once it is cleared.
		original := `{"apiVersion":"example.com/v2","kind":"Widget","metadata":{},"spec":{"colour":"red","glow":true,"limits":{}}}`
		cleared := Widget{APIVersion: "example.com/v2", Kind: "Widget", Spec: WidgetSpec{Colour: "red"}}

		expect.Equal(t, "spec", patchedSpec(t, original, encode(t, &cleared)), `{"colour":"red","limits":{}}`)
	})
}
