// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package yamlsource reads and edits hand-written YAML.
//
// The YAML library parses a file into nodes, each of which records where it begins. An edit
// replaces only the text of its own node, so comments, indentation and quotes elsewhere stay as
// they are.
//
// Every edit is verified by parsing the new text. If that does not yield exactly the intended data,
// the edit fails with ErrNoPlace, and the file stays as it was.
package yamlsource

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// ErrNoPlace means that an edit was not made because its target is missing from the file, or is
// written in a way that cannot be edited safely.
var ErrNoPlace = errors.New("cannot find a safe place for the edit")

// A File is the text of a YAML file with its parsed documents. The text must have LF line endings.
type File struct {
	Name string

	text      string
	documents []*yaml.Node // the root node of each document that is not empty

	takesRepeats bool // see ParseWithRepeats
}

// Parse reads all documents of a file.
func Parse(name string, text []byte) (*File, error) {
	documents, err := parse(string(text))
	if err != nil {
		return nil, fmt.Errorf("fix this error first: %s: %w", name, err)
	}
	return &File{Name: name, text: string(text), documents: documents}, nil
}

func parse(text string) (documents []*yaml.Node, err error) {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return documents, nil
		}
		if err != nil {
			return nil, err
		}
		if content := document.Content[0]; !isNull(content) {
			documents = append(documents, content)
		}
	}
}

// Bytes returns the edited text.
func (f *File) Bytes() []byte { return []byte(f.text) }

// Field returns the value of a top-level scalar field of the first document, or "".
func (f *File) Field(key string) string {
	if len(f.documents) == 0 {
		return ""
	}
	return textOf(f.documents[0], key)
}

// SetField sets a top-level field of the first document to a string, adding the field if necessary.
func (f *File) SetField(key, value string) error {
	pos := f.find(position{0}, key)
	if pos == nil {
		return f.addField(key, quoted(value, 0))
	}
	return f.setText(pos, value)
}

// SetTrue sets a top-level field of the first document to true, adding the field if necessary.
func (f *File) SetTrue(key string) error {
	pos := f.find(position{0}, key)
	if pos == nil {
		return f.addField(key, "true")
	}
	return f.setScalar(pos, "true", func(node *yaml.Node) { node.Tag, node.Value = "!!bool", "true" })
}

// A position is the path to a node: the index of its document, followed by an index into the
// Content of each node on the way. Unlike a node, it stays valid when the file is parsed again
// after an edit.
type position []int

func (p position) child(i int) position { return append(slices.Clone(p), i) }

// in returns the node at position p in documents.
func (p position) in(documents []*yaml.Node) *yaml.Node {
	node := &yaml.Node{Content: documents}
	for _, i := range p {
		node = node.Content[i]
	}
	return node
}

// find follows keys from the mapping at pos, and returns the position of the last key's value. It
// returns nil if a key is missing or can only be reached through an alias.
func (f *File) find(pos position, keys ...string) position {
	if len(f.documents) == 0 {
		return nil
	}

	for _, key := range keys {
		node, valueIndex := pos.in(f.documents), -1
		// The Content of a mapping alternates between keys and values.
		for i := 0; node.Kind == yaml.MappingNode && i < len(node.Content); i += 2 {
			if node.Content[i].Value == key {
				valueIndex = i + 1
			}
		}
		if valueIndex < 0 {
			return nil
		}
		pos = pos.child(valueIndex)
	}
	return pos
}

// replace sets the file's content to text, after verifying that the edit has the intended effect.
// Every edit in this package goes through it.
//
// The caller describes the edit twice: as the new text, and as a function, change, that makes the
// same edit to parsed nodes. change receives a node whose Content is a copy of the current
// documents. If parsing text does not yield the same data as the changed copy, replace returns
// ErrNoPlace and leaves the file as it was.
func (f *File) replace(text string, change func(stream *yaml.Node)) error {
	want, _ := f.parse(f.text) // cannot fail, because this text was parsed before
	stream := &yaml.Node{Content: want}
	change(stream)

	got, err := f.parse(text)
	if err != nil || !utf8.ValidString(f.text) || !slices.EqualFunc(got, stream.Content, sameData) {
		return f.noPlace()
	}

	f.text = text
	f.documents = got
	return nil
}

// noPlace returns ErrNoPlace with the name of the file.
func (f *File) noPlace() error {
	if !utf8.ValidString(f.text) {
		return fmt.Errorf("%s: %w, because the file is not saved as UTF-8", f.Name, ErrNoPlace)
	}
	return fmt.Errorf("%s: %w", f.Name, ErrNoPlace)
}

// setText sets the scalar at pos to a string, preserving its quoting style. It rejects anchors and
// aliases, because their value is shared with other fields.
func (f *File) setText(pos position, value string) error {
	return f.setScalar(pos, quoted(value, pos.in(f.documents).Style), func(node *yaml.Node) { node.SetString(value) })
}

// setScalar replaces the scalar at pos with text, which is one line of YAML. set must make the same
// change to the node, so that replace can verify the edit.
func (f *File) setScalar(pos position, text string, set func(*yaml.Node)) error {
	node := pos.in(f.documents)
	start, end := source(f.text).span(node)
	if node.Kind != yaml.ScalarNode || node.Anchor != "" || end < 0 {
		return f.noPlace()
	}
	return f.replace(f.text[:start]+text+f.text[end:], func(stream *yaml.Node) { set(pos.in(stream.Content)) })
}

// addField adds a top-level field to the first document. value is one line of YAML, or empty.
func (f *File) addField(key, value string) error {
	field := strings.TrimSpace(key + ": " + value)
	fieldDocuments, err := parse(field)
	if err != nil {
		return err
	}

	if len(f.documents) == 0 {
		return f.replace(source(f.text).withLines(len(f.text), field+"\n"), func(stream *yaml.Node) { stream.Content = fieldDocuments })
	}

	root, text := f.documents[0], source(f.text)
	if root.Kind != yaml.MappingNode {
		return f.noPlace()
	}

	// In block style, the field goes at the end of the document. In flow style, as in {a: b}, it
	// goes right after the opening brace.
	_, end := text.document(root)
	newText := text.withLines(end, indented(field, text.indent(root.Line)))
	if isFlow(root) {
		afterBrace := min(text.offset(root)+1, len(text))
		newText = f.text[:afterBrace] + key + ": " + value + ", " + f.text[afterBrace:]
	}

	return f.replace(newText, func(stream *yaml.Node) {
		stream.Content[0].Content = append(stream.Content[0].Content, fieldDocuments[0].Content...)
	})
}

func isNull(node *yaml.Node) bool { return node.Kind == yaml.ScalarNode && node.Tag == "!!null" }
func isFlow(node *yaml.Node) bool { return node.Style&yaml.FlowStyle != 0 }

// sameData reports whether two nodes decode to the same data, regardless of their formatting.
func sameData(a, b *yaml.Node) bool {
	var x, y any
	return a.Decode(&x) == nil && b.Decode(&y) == nil && reflect.DeepEqual(x, y)
}

// valueOf follows keys from a mapping, and returns an empty node if one is missing. Unlike find, it
// also follows aliases and merge keys.
func valueOf(node *yaml.Node, keys ...string) *yaml.Node {
	for _, key := range keys {
		var fields map[string]yaml.Node
		_ = node.Decode(&fields) // fields stays empty if node is not a mapping
		node = new(fields[key])
	}
	if node.Kind == yaml.AliasNode {
		return node.Alias
	}
	return node
}

func textOf(node *yaml.Node, keys ...string) string { return valueOf(node, keys...).Value }

// quoted formats value as a YAML string. It uses the quoting in style, if any, and otherwise adds
// quotes only if necessary.
func quoted(value string, style yaml.Style) string {
	var node yaml.Node
	_ = node.Encode(value) // every string can be encoded
	if quotes := style & (yaml.SingleQuotedStyle | yaml.DoubleQuotedStyle); quotes != 0 {
		node.Style = quotes
	}
	return strings.TrimSpace(encode(&node))
}

func encode(node *yaml.Node) string {
	var text strings.Builder
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	// Errors can be ignored, because the nodes come from the library and replace verifies the text.
	_ = encoder.Encode(node)
	_ = encoder.Close()
	return text.String()
}
