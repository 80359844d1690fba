// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	upstream "sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	wherry "github.com/wherry-dev/wherry/webhook/admission"
)

const seeds = 300

// tree is an object whose spec has fields of all sorts.
type tree struct {
	metav1.TypeMeta `json:",inline"`
	Spec            node `json:"spec"`
}

type node struct {
	ID       int               `json:"id"`
	Name     string            `json:"name,omitempty"`
	On       bool              `json:"on"`
	Count    int               `json:"count,omitempty"`
	Timeout  *metav1.Duration  `json:"timeout,omitempty"`
	Labels   map[string]string `json:"labels,omitempty"`
	Tags     []string          `json:"tags"`
	Limits   limits            `json:"limits"`
	Children []node            `json:"children,omitempty"`
}

type limits struct {
	Max float64 `json:"max,omitempty"`
}

func (t *tree) DeepCopyObject() runtime.Object { return decoded[*tree](encoded(t)) }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func encoded(value any) []byte { return must(json.Marshal(value)) }

func decoded[T any](text []byte) (value T) {
	err := json.Unmarshal(text, &value)
	return must(value, err)
}

// manifest returns a node as a user writes it: fields are missing, empty, null or unknown.
func manifest(r *rand.Rand, depth int) map[string]any {
	id := 1 + r.IntN(1<<30)
	m := map[string]any{"id": id, "unknown": id}
	maybe := func(key string, values ...any) {
		if i := r.IntN(len(values) + 1); i < len(values) {
			m[key] = values[i]
		}
	}
	maybe("name", fmt.Sprint("n", id))
	maybe("on", true, false)
	maybe("count", 0, 7)
	maybe("timeout", "1h", nil)
	maybe("labels", map[string]any{}, map[string]any{"a/b": "c", "~": ""})
	maybe("tags", nil, []any{}, []any{"a", "a", "b"})
	maybe("limits", nil, map[string]any{"max": 0, "newer": []any{1}}, map[string]any{"max": 1.5})
	children := []any{}
	for range r.IntN(2*depth + 1) {
		children = append(children, manifest(r, depth-1))
	}
	maybe("children", children, children, children)
	return m
}

// editor is a defaulter whose edits depend only on the seed and the object.
type editor struct {
	seed  uint64
	moves bool // whether children can change their index
}

func (e editor) Default(_ context.Context, t *tree) error {
	e.edit(rand.New(rand.NewPCG(e.seed, 1)), &t.Spec)
	return nil
}

func (e editor) edit(r *rand.Rand, n *node) {
	if e.moves && r.IntN(2) == 0 { // the children of this node only move
		r.Shuffle(len(n.Children), func(i, j int) { n.Children[i], n.Children[j] = n.Children[j], n.Children[i] })
		n.Children = slices.Insert(n.Children, r.IntN(len(n.Children)+1), make([]node, r.IntN(3))...)
		return
	}
	for i := range n.Children {
		e.edit(r, &n.Children[i])
	}
	edits := []func(){
		func() { n.Name += fmt.Sprint("renamed", n.ID) },
		func() { n.On = !n.On },
		func() { n.Count = r.IntN(2) },
		func() { n.Timeout = []*metav1.Duration{nil, {Duration: 5}}[r.IntN(2)] },
		func() { n.Labels = []map[string]string{nil, {"a/b": "d"}}[r.IntN(2)] },
		func() { n.Tags = append(n.Tags[r.IntN(len(n.Tags)+1):], "new") },
		func() { n.Limits.Max = float64(r.IntN(2)) },
		func() { n.Children = n.Children[:r.IntN(len(n.Children)+1)] },
		func() { n.Children = append(n.Children, node{Count: 1}) },
	}
	for _, edit := range edits {
		if r.IntN(8) == 0 {
			edit()
		}
	}
}

func request(seed uint64) admissionv1.AdmissionRequest {
	object := map[string]any{"apiVersion": "example.com/v1", "kind": "Tree", "spec": manifest(rand.New(rand.NewPCG(seed, 0)), 3)}
	return admissionv1.AdmissionRequest{Operation: admissionv1.Create, Object: runtime.RawExtension{Raw: encoded(object)}}
}

// patched returns the object after the response, as the API server would make it.
func patched(t *testing.T, req admissionv1.AdmissionRequest, response admissionv1.AdmissionResponse) []byte {
	t.Helper()
	if !response.Allowed || (len(response.Patch) == 0) != (response.PatchType == nil) {
		t.Fatalf("the API server would reject the write: %v", &response)
	}
	if len(response.Patch) == 0 {
		return req.Object.Raw
	}
	return must(must(jsonpatch.DecodePatch(response.Patch)).Apply(req.Object.Raw))
}

// results returns the objects that both libraries make.
func results(t *testing.T, e editor, removeUnknown bool) (ours, theirs []byte) {
	t.Helper()
	ourHook, theirHook := wherry.WithDefaulter(runtime.NewScheme(), e), upstream.WithDefaulter(runtime.NewScheme(), e)
	if removeUnknown {
		ourHook = wherry.WithDefaulter(runtime.NewScheme(), e, wherry.DefaulterRemoveUnknownOrOmitableFields)
		theirHook = upstream.WithDefaulter(runtime.NewScheme(), e, upstream.DefaulterRemoveUnknownOrOmitableFields)
	}
	req := request(e.seed)
	return patched(t, req, ourHook.Handle(t.Context(), wherry.Request{AdmissionRequest: req}).AdmissionResponse),
		patched(t, req, theirHook.Handle(t.Context(), upstream.Request{AdmissionRequest: req}).AdmissionResponse)
}

func withoutNulls(value any) any {
	switch value := value.(type) {
	case map[string]any:
		maps.DeleteFunc(value, func(_ string, field any) bool { return withoutNulls(field) == nil })
	case []any:
		for _, item := range value {
			withoutNulls(item)
		}
	}
	return value
}

// TestEditsInPlace requires the same document, except that Wherry keeps the spelling of a duration and adds no nulls.
func TestEditsInPlace(t *testing.T) {
	for seed := range uint64(seeds) {
		ours, theirs := results(t, editor{seed: seed}, false)
		respelled := strings.ReplaceAll(string(theirs), `"1h0m0s"`, `"1h"`)
		if !reflect.DeepEqual(withoutNulls(decoded[any](ours)), withoutNulls(decoded[any]([]byte(respelled)))) {
			t.Fatalf("seed %d:\nobject %s\nours   %s\ntheirs %s", seed, request(seed).Object.Raw, ours, theirs)
		}
	}
}

// TestWholeDiff covers PatchResponseFromRaw, which is all that a defaulter uses if it removes unknown fields.
func TestWholeDiff(t *testing.T) {
	for seed := range uint64(seeds) {
		ours, theirs := results(t, editor{seed: seed, moves: true}, true)
		if !reflect.DeepEqual(decoded[any](ours), decoded[any](theirs)) {
			t.Fatalf("seed %d:\nobject %s\nours   %s\ntheirs %s", seed, request(seed).Object.Raw, ours, theirs)
		}
	}
}

// TestMovedItems requires the same Go value. controller-runtime leaves an unknown field at its index, but Wherry must move it.
func TestMovedItems(t *testing.T) {
	type marked struct {
		ID, Unknown int
		Children    []marked
	}
	var intact func(n marked) bool
	intact = func(n marked) bool {
		return (n.ID == 0 || n.ID == n.Unknown) && !slices.ContainsFunc(n.Children, func(child marked) bool { return !intact(child) })
	}
	for seed := range uint64(seeds) {
		ours, theirs := results(t, editor{seed: seed, moves: true}, false)
		sameValue := slices.Equal(encoded(decoded[tree](ours)), encoded(decoded[tree](theirs)))
		if !sameValue || !intact(decoded[struct{ Spec marked }](ours).Spec) {
			t.Fatalf("seed %d:\nobject %s\nours   %s\ntheirs %s", seed, request(seed).Object.Raw, ours, theirs)
		}
	}
}
