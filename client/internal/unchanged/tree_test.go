// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unchanged

import (
	"encoding/json"
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The body of an apply is either JSON text (Write.Body) or an already decoded map (Write.Tree).
// These tests check that a tree behaves like its text. applied reports whether an apply is a no-op.

// The hash identifies a repeated write. It must tell similar values apart, and must not depend on
// the iteration order of maps.
func TestTreesHaveOneHashOnlyIfTheyAreEqual(t *testing.T) {
	distinctSpecs := []any{
		nil, "", object{}, []any{}, []any{[]any{}}, // empty values
		"1", int64(1), 1.5, true, "true", // scalars, some of which print alike
		[]any{"a", "b"}, []any{"b", "a"}, // swapped items
		object{"a": "b"}, object{"b": "a"}, // swapped key and value
		object{"a": "1", "b": "2"}, object{"a": "2", "b": "1"}, // swapped values
	}
	specByHash := map[uint64]any{}
	for _, spec := range distinctSpecs {
		write := Write{Tree: object{"spec": spec, "kind": "A", "apiVersion": "v1"}}

		hash := write.hash()

		expect.Equal(t, fmt.Sprintf("second hash of %#v", spec), write.hash(), hash)
		if other, found := specByHash[hash]; found {
			t.Errorf("%#v and %#v have the same hash, want different ones", spec, other)
		}
		specByHash[hash] = spec
	}
}

// storedPod returns an unstructured Pod whose spec is tc.stored. The field manager "us" owns the
// fields tc.ours of it.
func storedPod(t *testing.T, tc specCase) *unstructured.Unstructured {
	t.Helper()
	pod := &unstructured.Unstructured{}
	if err := pod.UnmarshalJSON([]byte(tc.storedJSON())); err != nil {
		t.Fatal(err)
	}
	return pod
}

// newTreeApply returns an apply of a Pod's spec by the field manager "us", with a decoded body.
func newTreeApply(t *testing.T, spec string) *Write {
	t.Helper()
	write := &Write{Target: Target{Manager: "us"}}
	body := podApplyJSON(`{"name":"web"}`, spec)
	if err := utiljson.Unmarshal([]byte(body), &write.Tree); err != nil {
		t.Fatal(err)
	}
	return write
}

// The cases for text bodies give the same results with trees. The comparison must not modify the
// tree, because it may still be sent.
func TestTreeGetsTheVerdictOfItsTextAndStaysAsItIs(t *testing.T) {
	for name, tc := range specCases {
		if !json.Valid([]byte(tc.apply)) {
			continue // cannot be decoded into a tree
		}
		t.Run(name, func(t *testing.T) {
			write := newTreeApply(t, tc.apply)
			original := runtime.DeepCopyJSON(write.Tree)

			got := applied(write, storedPod(t, tc), nil)

			expect.Equal(t, "no-op", got, tc.wantNoOp)
			expect.Equal(t, "tree after the comparison", write.Tree, original)
		})
	}
}

// The float 1.0 would be sent as 1.
func TestWholeFloatInATreeEqualsTheStoredInteger(t *testing.T) {
	stored := storedPod(t, specCase{ours: ownsA, stored: `{"a":[1]}`})
	write := newTreeApply(t, `{"a":[1.0]}`)

	expect.Equal(t, "no-op", applied(write, stored, nil), true)
}

// Decoding would keep only the last value, which equals the stored one. But the server may reject
// the duplicate key, so the apply must be sent.
func TestBodyThatRepeatsAKeyIsLeftToTheServer(t *testing.T) {
	stored := storedPod(t, specCase{ours: ownsA, stored: `{"a":1}`})
	body := podApplyJSON(`{}`, `{"a":2,"a":1}`)
	write := &Write{Target: Target{Manager: "us"}, Body: []byte(body)}

	expect.Equal(t, "no-op", applied(write, stored, nil), false)
}
