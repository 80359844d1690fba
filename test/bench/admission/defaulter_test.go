// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"bytes"
	"fmt"
	"reflect"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/runtime"
	upstream "sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	wherry "github.com/wherry-dev/wherry/webhook/admission"
)

// seeds is the number of random objects in each test.
const seeds = 300

// If a defaulter moves no list items, both libraries produce the same JSON document. The exceptions
// are that Wherry keeps the spelling of a duration, and adds no nulls.
func TestEditsInPlace(t *testing.T) {
	for seed := range uint64(seeds) {
		result := defaultWithBoth(t, randomDefaulter{seed: seed}, keepUnknownFields)

		ours := fromJSON[any](result.ours)
		theirs := fromJSON[any](bytes.ReplaceAll(result.theirs, []byte(`"1h0m0s"`), []byte(`"1h"`)))
		removeNullFields(ours)
		removeNullFields(theirs)
		if !reflect.DeepEqual(ours, theirs) {
			t.Fatalf("seed %d: the documents differ:\n%s", seed, result)
		}
	}
}

// If a defaulter removes unknown fields, both libraries produce exactly the same document. Such a
// defaulter uses only PatchResponseFromRaw.
func TestWholeDiff(t *testing.T) {
	for seed := range uint64(seeds) {
		result := defaultWithBoth(t, randomDefaulter{seed: seed, movesChildren: true}, removeUnknownFields)

		if !reflect.DeepEqual(fromJSON[any](result.ours), fromJSON[any](result.theirs)) {
			t.Fatalf("seed %d: the documents differ:\n%s", seed, result)
		}
	}
}

// If a defaulter moves list items, both libraries agree on the fields that the Go type knows.
// controller-runtime leaves an unknown field at its old index, but Wherry moves it with its item.
func TestMovedItems(t *testing.T) {
	knownFields := func(document []byte) []byte { return toJSON(fromJSON[tree](document)) }

	for seed := range uint64(seeds) {
		result := defaultWithBoth(t, randomDefaulter{seed: seed, movesChildren: true}, keepUnknownFields)

		if !bytes.Equal(knownFields(result.ours), knownFields(result.theirs)) {
			t.Fatalf("seed %d: the known fields differ:\n%s", seed, result)
		}
		root := fromJSON[struct{ Spec nodeWithUnknown }](result.ours).Spec
		if !root.keptUnknownFields() {
			t.Fatalf("seed %d: an unknown field did not move with its item:\n%s", seed, result)
		}
	}
}

// nodeWithUnknown decodes the field that the defaulter's type lacks. In the input, it equals ID.
type nodeWithUnknown struct {
	ID, Unknown int
	Children    []nodeWithUnknown
}

// keptUnknownFields reports whether n and all nodes below it still have their own unknown field.
func (n nodeWithUnknown) keptUnknownFields() bool {
	for _, child := range n.Children {
		if !child.keptUnknownFields() {
			return false
		}
	}
	addedByDefaulter := n.ID == 0
	return addedByDefaulter || n.Unknown == n.ID
}

// documents holds an object as JSON, before and after each library's patch.
type documents struct{ input, ours, theirs []byte }

func (d documents) String() string {
	return fmt.Sprintf("input:              %s\nWherry:             %s\ncontroller-runtime: %s",
		d.input, d.ours, d.theirs)
}

// The values for the last argument of defaultWithBoth.
const (
	keepUnknownFields   = false
	removeUnknownFields = true
)

// defaultWithBoth sends the object for the defaulter's seed to a webhook of each library.
func defaultWithBoth(t *testing.T, defaulter randomDefaulter, removeUnknown bool) documents {
	t.Helper()
	var ourOptions []wherry.DefaulterOption
	var theirOptions []upstream.DefaulterOption
	if removeUnknown {
		ourOptions = append(ourOptions, wherry.DefaulterRemoveUnknownOrOmitableFields)
		theirOptions = append(theirOptions, upstream.DefaulterRemoveUnknownOrOmitableFields)
	}
	ourHook := wherry.WithDefaulter(runtime.NewScheme(), defaulter, ourOptions...)
	theirHook := upstream.WithDefaulter(runtime.NewScheme(), defaulter, theirOptions...)

	input := randomTreeJSON(defaulter.seed)
	req := admissionv1.AdmissionRequest{
		Operation: admissionv1.Create,
		Object:    runtime.RawExtension{Raw: input},
	}
	ourResponse := ourHook.Handle(t.Context(), wherry.Request{AdmissionRequest: req})
	theirResponse := theirHook.Handle(t.Context(), upstream.Request{AdmissionRequest: req})

	return documents{
		input:  input,
		ours:   applyResponse(t, input, ourResponse.AdmissionResponse),
		theirs: applyResponse(t, input, theirResponse.AdmissionResponse),
	}
}

// applyResponse checks a response and applies its patch, as the API server does.
func applyResponse(t *testing.T, input []byte, response admissionv1.AdmissionResponse) []byte {
	t.Helper()
	if !response.Allowed {
		t.Fatalf("the webhook denied the request: %v", &response)
	}
	hasPatch, hasPatchType := len(response.Patch) > 0, response.PatchType != nil
	if hasPatch != hasPatchType {
		t.Fatalf("want both a patch and its type, or neither: %v", &response)
	}
	if !hasPatch {
		return input
	}

	patch, err := jsonpatch.DecodePatch(response.Patch)
	if err != nil {
		t.Fatalf("decoding %s: %v", response.Patch, err)
	}
	patched, err := patch.Apply(input)
	if err != nil {
		t.Fatalf("applying %s to %s: %v", response.Patch, input, err)
	}
	return patched
}

// removeNullFields removes the null fields from decoded JSON, at every depth.
func removeNullFields(value any) {
	switch value := value.(type) {
	case map[string]any:
		for key, field := range value {
			if field == nil {
				delete(value, key)
			}
			removeNullFields(field)
		}
	case []any:
		for _, item := range value {
			removeNullFields(item)
		}
	}
}
