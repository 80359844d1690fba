// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlsource

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// An Object is a Kubernetes object in a file: a document, or an item of a List. Removing or adding one makes those after it invalid.
type Object struct {
	APIVersion, Kind, Namespace, Name string

	file *File
	at   position
}

// Objects returns the objects of a file, in their order.
func (f *File) Objects() (objects []Object) {
	for i, document := range f.documents {
		places := []position{{i}}
		items := f.find(position{i}, "items")
		if items != nil && strings.HasSuffix(textOf(document, "kind"), "List") {
			places = nil
			for j := range items.in(f.documents).Content {
				places = append(places, items.child(j))
			}
		}
		for _, at := range places {
			node := at.in(f.documents)
			objects = append(objects, Object{
				APIVersion: textOf(node, "apiVersion"), Kind: textOf(node, "kind"),
				Namespace: textOf(node, "metadata", "namespace"), Name: textOf(node, "metadata", "name"),
				file: f, at: at,
			})
		}
	}
	return objects
}

// Set replaces the text of the field that keys lead to.
func (o Object) Set(value string, keys ...string) error {
	at := o.file.find(o.at, keys...)
	if at == nil {
		return o.file.noPlace()
	}
	if node := at.in(o.file.documents); node.Anchor != "" || node.Alias != nil {
		return fmt.Errorf("%w, because %s has an anchor or is an alias", o.file.noPlace(), strings.Join(keys, "."))
	}
	return o.file.setText(at, value)
}

// Remove removes the object from its file, with its comments.
func (o Object) Remove() error {
	if len(o.at) > 1 {
		return List{o.file, o.at[0], "items"}.Remove(o.at[len(o.at)-1])
	}
	start, end := source(o.file.text).document(o.at.in(o.file.documents))
	before, after := o.file.text[:start], o.file.text[end:]
	if !strings.HasPrefix(o.file.text[start:], "---") { // the next document is the first now, and needs no dashes either
		after = strings.TrimPrefix(after, "---\n")
	}
	return o.file.replace(before+after, func(stream *yaml.Node) {
		stream.Content = slices.Delete(stream.Content, o.at[0], o.at[0]+1)
	})
}

// CopyTo adds the object to another file, with its comments, as the first or the last document.
func (o Object) CopyTo(other *File, first bool) error {
	node := o.at.in(o.file.documents)
	document := encode(node)
	if len(o.at) == 1 {
		start, end := source(o.file.text).document(node)
		document = indented(strings.TrimPrefix(o.file.text[start:end], "---\n"), 0)
	}
	index, edited := len(other.documents), source(other.text).withLines(len(other.text), opened(document))
	if first {
		index = 0
		edited = document + opened(other.text)
	}
	return other.replace(edited, func(stream *yaml.Node) { stream.Content = slices.Insert(stream.Content, index, node) })
}

// opened returns documents with the dashes that they need after another one.
func opened(documents string) string {
	if isMarker(documents, "---") {
		return documents
	}
	return "---\n" + documents
}

// A Reference is a mapping that names a kind with its API version: an object, an owner, the target of a patch.
type Reference struct {
	APIVersion, Kind string
	Line             int
}

// References returns the references at any depth of a file. They include those in texts that are YAML or JSON themselves.
func (f *File) References() []Reference { return references(f.documents) }

func references(documents []*yaml.Node) (all []Reference) {
	for node := range descendants(documents...) {
		switch {
		case node.Kind == yaml.MappingNode && textOf(node, "kind") != "":
			r := Reference{APIVersion: textOf(node, "apiVersion"), Kind: textOf(node, "kind"), Line: node.Line}
			if r.APIVersion == "" { // as kustomize spells it
				r.APIVersion = textOf(node, "group") + "/" + textOf(node, "version")
			}
			all = append(all, r)
		case node.Kind == yaml.ScalarNode && strings.Contains(node.Value, "kind"):
			embedded, _ := parse(node.Value) // most texts are no YAML
			embedded = slices.DeleteFunc(embedded, func(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode })
			for _, r := range references(embedded) {
				r.Line = node.Line
				all = append(all, r)
			}
		}
	}
	return all
}

// Texts yields the line and the value of each scalar in a file.
func (f *File) Texts() iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for node := range descendants(f.documents...) {
			if node.Kind == yaml.ScalarNode && !yield(node.Line, node.Value) {
				return
			}
		}
	}
}

// descendants yields nodes and all below them. It does not follow aliases.
func descendants(nodes ...*yaml.Node) iter.Seq[*yaml.Node] {
	return func(yield func(*yaml.Node) bool) {
		for queue := slices.Clone(nodes); len(queue) > 0; queue = append(queue[1:], queue[0].Content...) {
			if !yield(queue[0]) {
				return
			}
		}
	}
}
