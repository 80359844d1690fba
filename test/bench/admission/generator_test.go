// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// This file generates the objects and the edits with which the libraries' defaulters are compared.

// tree is a custom resource with fields of many types, with and without omitempty.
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

func (t *tree) DeepCopyObject() runtime.Object { return fromJSON[*tree](toJSON(t)) }

// randomTreeJSON returns the object for a seed.
func randomTreeJSON(seed uint64) []byte {
	const depth = 3
	return toJSON(map[string]any{
		"apiVersion": "example.com/v1",
		"kind":       "Tree",
		"spec":       randomManifest(rand.New(rand.NewPCG(seed, 0)), depth),
	})
}

// randomManifest returns a node as a user writes it: fields can be missing, empty or null.
// The Go type lacks the field "unknown". It repeats the ID, to show which node it belongs to.
func randomManifest(r *rand.Rand, depth int) map[string]any {
	id := 1 + r.IntN(1<<30)
	manifest := map[string]any{"id": id, "unknown": id}
	setOrOmit := func(key string, choices ...any) {
		if i := r.IntN(len(choices) + 1); i < len(choices) {
			manifest[key] = choices[i]
		}
	}

	setOrOmit("name", fmt.Sprint("n", id))
	setOrOmit("on", true, false)
	setOrOmit("count", 0, 7)
	// Go encodes this duration as "1h0m0s".
	setOrOmit("timeout", "1h", nil)
	// A JSON patch must escape "/" and "~".
	setOrOmit("labels", map[string]any{}, map[string]any{"a/b": "c", "~": ""})
	setOrOmit("tags", nil, []any{}, []any{"a", "a", "b"})
	// "newer" is another unknown field.
	setOrOmit("limits", nil, map[string]any{"max": 0, "newer": []any{1}}, map[string]any{"max": 1.5})

	children := []any{}
	for range r.IntN(2*depth + 1) {
		children = append(children, randomManifest(r, depth-1))
	}
	setOrOmit("children", children, children, children) // present in three of four nodes
	return manifest
}

// randomDefaulter makes edits that depend only on its seed and the object, so they are the same in
// both libraries.
type randomDefaulter struct {
	seed          uint64
	movesChildren bool // children can get another index in their list
}

func (d randomDefaulter) Default(_ context.Context, t *tree) error {
	d.edit(rand.New(rand.NewPCG(d.seed, 1)), &t.Spec)
	return nil
}

// edit either moves the children of n, or edits them and n in place.
func (d randomDefaulter) edit(r *rand.Rand, n *node) {
	if d.movesChildren && r.IntN(2) == 0 {
		n.Children = shuffleAndInsert(r, n.Children)
		return
	}
	for i := range n.Children {
		d.edit(r, &n.Children[i])
	}

	edits := []func(){
		func() { n.Name += fmt.Sprint("renamed", n.ID) },
		func() { n.On = !n.On },
		func() { n.Count = pick(r, 0, 1) },
		func() { n.Timeout = pick(r, nil, &metav1.Duration{Duration: 5}) },
		func() { n.Labels = pick(r, nil, map[string]string{"a/b": "d"}) },
		func() { n.Tags = append(n.Tags[randomPosition(r, n.Tags):], "new") },
		func() { n.Limits.Max = pick(r, 0.0, 1.0) },
		func() { n.Children = n.Children[:randomPosition(r, n.Children)] },
		func() { n.Children = append(n.Children, node{Count: 1}) },
	}
	for _, edit := range edits {
		if r.IntN(8) == 0 { // about one edit for each node
			edit()
		}
	}
}

// shuffleAndInsert shuffles the nodes, and inserts up to two empty ones.
func shuffleAndInsert(r *rand.Rand, nodes []node) []node {
	r.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	position := randomPosition(r, nodes)
	return slices.Insert(nodes, position, make([]node, r.IntN(3))...)
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// randomPosition returns an index from 0 to len(list), inclusive.
func randomPosition[T any](r *rand.Rand, list []T) int { return r.IntN(len(list) + 1) }

func toJSON(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return text
}

func fromJSON[T any](text []byte) (value T) {
	if err := json.Unmarshal(text, &value); err != nil {
		panic(err)
	}
	return value
}
