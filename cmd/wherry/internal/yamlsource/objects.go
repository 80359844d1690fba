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

// An Object is a Kubernetes object in a file: either a whole document, or one of the items of a
// Kubernetes list. Removing or adding an object invalidates the Objects after it.
type Object struct {
	APIVersion, Kind, Namespace, Name string

	file *File
	pos  position
}

// Objects returns the file's objects in order.
func (f *File) Objects() (objects []Object) {
	for i, document := range f.documents {
		// A document is one object, unless it is a list such as a List or a PodList.
		positions := []position{{i}}
		items := f.find(position{i}, "items")
		if items != nil && strings.HasSuffix(textOf(document, "kind"), "List") {
			positions = nil
			for j := range items.in(f.documents).Content {
				positions = append(positions, items.child(j))
			}
		}

		for _, pos := range positions {
			node := pos.in(f.documents)
			objects = append(objects, Object{
				APIVersion: textOf(node, "apiVersion"),
				Kind:       textOf(node, "kind"),
				Namespace:  textOf(node, "metadata", "namespace"),
				Name:       textOf(node, "metadata", "name"),
				file:       f,
				pos:        pos,
			})
		}
	}
	return objects
}

// Set sets an existing field to a string. keys is the path to the field, such as "metadata",
// "name".
func (o Object) Set(value string, keys ...string) error {
	pos := o.file.find(o.pos, keys...)
	if pos == nil {
		return o.file.noPlace()
	}
	if node := pos.in(o.file.documents); node.Anchor != "" || node.Alias != nil {
		return fmt.Errorf("%w, because %s has an anchor or is an alias", o.file.noPlace(), strings.Join(keys, "."))
	}
	return o.file.setText(pos, value)
}

// Remove removes the object and its comments from its file.
func (o Object) Remove() error {
	if len(o.pos) > 1 { // the object is an item of a list
		return List{o.file, o.pos[0], "items"}.Remove(o.pos[len(o.pos)-1])
	}

	start, end := source(o.file.text).document(o.pos.in(o.file.documents))
	before, after := o.file.text[:start], o.file.text[end:]
	if !strings.HasPrefix(o.file.text[start:], "---") {
		// The file began without a separator. Keep it that way when the next document moves up.
		after = strings.TrimPrefix(after, "---\n")
	}

	return o.file.replace(before+after, func(stream *yaml.Node) {
		stream.Content = slices.Delete(stream.Content, o.pos[0], o.pos[0]+1)
	})
}

// CopyTo adds the object, with its comments, to another file. It becomes the first document if
// first is true, and otherwise the last.
func (o Object) CopyTo(other *File, first bool) error {
	// A list item has to be re-encoded, but a whole document is copied verbatim.
	node := o.pos.in(o.file.documents)
	document := encode(node)
	if len(o.pos) == 1 {
		start, end := source(o.file.text).document(node)
		document = indented(strings.TrimPrefix(o.file.text[start:end], "---\n"), 0)
	}

	index, newText := len(other.documents), source(other.text).withLines(len(other.text), withSeparator(document))
	if first {
		index = 0
		newText = document + withSeparator(other.text)
	}
	return other.replace(newText, func(stream *yaml.Node) { stream.Content = slices.Insert(stream.Content, index, node) })
}

// withSeparator returns documents with a leading "---", so that they can follow another document.
func withSeparator(documents string) string {
	if isMarker(documents, "---") {
		return documents
	}
	return "---\n" + documents
}

// A Reference is a mapping that names a kind and its API version, such as an object, an owner
// reference or the target of a patch.
type Reference struct {
	APIVersion, Kind string
	Line             int
}

// References returns the references at any depth in the file, including those inside strings that
// contain YAML or JSON, which are reported at the line where the string begins.
func (f *File) References() []Reference { return references(f.documents) }

func references(documents []*yaml.Node) (all []Reference) {
	for node := range descendants(documents...) {
		switch {
		case node.Kind == yaml.MappingNode && textOf(node, "kind") != "":
			r := Reference{APIVersion: textOf(node, "apiVersion"), Kind: textOf(node, "kind"), Line: node.Line}
			if r.APIVersion == "" { // kustomize uses separate fields
				r.APIVersion = textOf(node, "group") + "/" + textOf(node, "version")
			}
			all = append(all, r)
		case node.Kind == yaml.ScalarNode && strings.Contains(node.Value, "kind"):
			embedded, _ := parse(node.Value) // most strings are not YAML
			// Drop scalars: plain text parses as itself, so it would recurse forever.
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

// descendants yields nodes and everything below them, breadth first. It does not follow aliases.
func descendants(nodes ...*yaml.Node) iter.Seq[*yaml.Node] {
	return func(yield func(*yaml.Node) bool) {
		for queue := slices.Clone(nodes); len(queue) > 0; queue = append(queue[1:], queue[0].Content...) {
			if !yield(queue[0]) {
				return
			}
		}
	}
}
