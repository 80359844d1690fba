// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package yamlsource reads and edits YAML that people have written.
//
// A library parses the file into nodes, which know where they begin. An edit replaces only the text of its own node, so comments,
// indentation and quotes elsewhere stay as they are. The library then parses the result. If that is not exactly the data that the edit
// was to give, the edit fails with ErrNoPlace, and the file stays as it was.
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

// ErrNoPlace is the reason why an edit was not made: the file lacks the place, or spells it in a way that cannot be edited safely.
var ErrNoPlace = errors.New("this command finds no safe place for its edit")

// A File is the text of a YAML file with its documents. Its lines must end in plain line feeds.
type File struct {
	Name string

	text      string
	documents []*yaml.Node // their contents, without the empty ones

	takesRepeats bool // see ParseWithRepeats
}

// Parse reads all documents of a file.
func Parse(name string, text []byte) (*File, error) {
	documents, err := parse(string(text))
	if err != nil {
		return nil, fmt.Errorf("correct this first: %s: %w", name, err)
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

// Bytes returns the text with all edits.
func (f *File) Bytes() []byte { return []byte(f.text) }

// Field returns the text of a field of the first document, or "".
func (f *File) Field(key string) string {
	if len(f.documents) == 0 {
		return ""
	}
	return textOf(f.documents[0], key)
}

// SetField sets a field of the first document to a text.
func (f *File) SetField(key, value string) error {
	at := f.find(position{0}, key)
	if at == nil {
		return f.addField(key, quoted(value, 0))
	}
	return f.setText(at, value)
}

// SetTrue sets a boolean field of the first document.
func (f *File) SetTrue(key string) error {
	at := f.find(position{0}, key)
	if at == nil {
		return f.addField(key, "true")
	}
	return f.setScalar(at, "true", func(node *yaml.Node) { node.Tag, node.Value = "!!bool", "true" })
}

// A position leads to a node: the number of its document, and then an index into the Content of each node on the way. Unlike a node,
// it stays valid when an edit has the file parsed again.
type position []int

func (p position) child(i int) position { return append(slices.Clone(p), i) }

func (p position) in(documents []*yaml.Node) *yaml.Node {
	node := &yaml.Node{Content: documents}
	for _, i := range p {
		node = node.Content[i]
	}
	return node
}

// find follows keys from a mapping. It returns nil if one is missing, or if it comes from an alias.
func (f *File) find(at position, keys ...string) position {
	if len(f.documents) == 0 {
		return nil
	}
	for _, key := range keys {
		node, found := at.in(f.documents), -1
		for i := 0; node.Kind == yaml.MappingNode && i < len(node.Content); i += 2 {
			if node.Content[i].Value == key {
				found = i + 1
			}
		}
		if found < 0 {
			return nil
		}
		at = at.child(found)
	}
	return at
}

// replace takes text as the file, if it has the data that change gives. change gets a node whose Content is a copy of the documents.
func (f *File) replace(text string, change func(stream *yaml.Node)) error {
	want, _ := f.parse(f.text) // it was parsed before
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

func (f *File) noPlace() error {
	if !utf8.ValidString(f.text) {
		return fmt.Errorf("%s: %w, because the file is not saved as UTF-8", f.Name, ErrNoPlace)
	}
	return fmt.Errorf("%s: %w", f.Name, ErrNoPlace)
}

// setText replaces a scalar, and keeps its quotes. It refuses an anchor and an alias, because they tie the value to others.
func (f *File) setText(at position, value string) error {
	return f.setScalar(at, quoted(value, at.in(f.documents).Style), func(node *yaml.Node) { node.SetString(value) })
}

// setScalar replaces a scalar with YAML of one line. set makes the same change in its node.
func (f *File) setScalar(at position, text string, set func(*yaml.Node)) error {
	node := at.in(f.documents)
	start, end := source(f.text).span(node)
	if node.Kind != yaml.ScalarNode || node.Anchor != "" || end < 0 {
		return f.noPlace()
	}
	return f.replace(f.text[:start]+text+f.text[end:], func(stream *yaml.Node) { set(at.in(stream.Content)) })
}

// addField adds a field to the first document. value is YAML of one line, or empty.
func (f *File) addField(key, value string) error {
	field := strings.TrimSpace(key + ": " + value)
	added, err := parse(field)
	if err != nil {
		return err
	}
	if len(f.documents) == 0 {
		return f.replace(source(f.text).withLines(len(f.text), field+"\n"), func(stream *yaml.Node) { stream.Content = added })
	}
	root, text := f.documents[0], source(f.text)
	if root.Kind != yaml.MappingNode {
		return f.noPlace()
	}
	_, end := text.document(root)
	edited := text.withLines(end, indented(field, text.indent(root.Line)))
	if isFlow(root) {
		inside := min(text.offset(root)+1, len(text))
		edited = f.text[:inside] + key + ": " + value + ", " + f.text[inside:]
	}
	return f.replace(edited, func(stream *yaml.Node) {
		stream.Content[0].Content = append(stream.Content[0].Content, added[0].Content...)
	})
}

func isNull(node *yaml.Node) bool { return node.Kind == yaml.ScalarNode && node.Tag == "!!null" }
func isFlow(node *yaml.Node) bool { return node.Style&yaml.FlowStyle != 0 }

// sameData reports whether two nodes mean the same, however they are spelled.
func sameData(a, b *yaml.Node) bool {
	var x, y any
	return a.Decode(&x) == nil && b.Decode(&y) == nil && reflect.DeepEqual(x, y)
}

// valueOf follows keys from a mapping, also through aliases and merges. It returns an empty node if one is missing.
func valueOf(node *yaml.Node, keys ...string) *yaml.Node {
	for _, key := range keys {
		var fields map[string]yaml.Node
		_ = node.Decode(&fields) // what is no mapping has no fields
		node = new(fields[key])
	}
	if node.Kind == yaml.AliasNode {
		return node.Alias
	}
	return node
}

func textOf(node *yaml.Node, keys ...string) string { return valueOf(node, keys...).Value }

// quoted returns a text as a scalar, in the quotes of style, or in those that it needs.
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
	// The nodes come from the parser, and the result is checked by parsing it.
	_ = encoder.Encode(node)
	_ = encoder.Close()
	return text.String()
}
