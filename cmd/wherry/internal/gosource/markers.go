// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package gosource

import (
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

const markerPrefix = "+kubebuilder:"

// markerText returns what follows +kubebuilder: in a comment, or "".
func markerText(comment *ast.Comment) string {
	text, isMarker := strings.CutPrefix(strings.TrimSpace(strings.TrimPrefix(comment.Text, "//")), markerPrefix)
	if !isMarker {
		return ""
	}
	return text
}

// isMarker reports whether a comment is the marker of this name, with any arguments.
func isMarker(comment *ast.Comment, name string) bool {
	rest, found := strings.CutPrefix(markerText(comment), name)
	return found && (rest == "" || rest[0] == ':' || rest[0] == '=')
}

func (f *File) comments() (all []*ast.Comment) {
	for _, group := range f.syntax.Comments {
		all = append(all, group.List...)
	}
	return all
}

// scaffoldMarker returns the comment +kubebuilder:scaffold:NAME, or nil.
func (f *File) scaffoldMarker(name string) *ast.Comment {
	for _, comment := range f.comments() {
		if markerText(comment) == "scaffold:"+name {
			return comment
		}
	}
	return nil
}

// HasScaffoldMarker reports whether the file has the comment +kubebuilder:scaffold:NAME.
func (f *File) HasScaffoldMarker(name string) bool { return f.scaffoldMarker(name) != nil }

// insertingAt puts lines above a node. If the node is a comment behind code, they go below it.
func (f *File) insertingAt(node ast.Node, lines string) edit {
	indent := f.indent(node)
	lines = strings.ReplaceAll(strings.TrimSpace(lines), "\n", "\n"+indent)
	before, _ := f.around(node)
	if _, isComment := node.(*ast.Comment); isComment && before != indent {
		return f.inserting(node.End(), "\n"+indent+lines)
	}
	return f.inserting(node.Pos(), lines+"\n"+indent)
}

// typeHead returns the node that begins the declaration of a type, and the end of the code before it. The node is nil without the type.
func (f *File) typeHead(name string) (head ast.Node, after token.Pos) {
	after = f.syntax.Name.End()
	for _, declaration := range f.syntax.Decls {
		if block, ok := declaration.(*ast.GenDecl); ok && block.Tok == token.TYPE {
			for _, spec := range block.Specs {
				switch {
				case spec.(*ast.TypeSpec).Name.Name != name:
					after = spec.End()
				case block.Lparen.IsValid():
					return spec, after
				default:
					return block, after
				}
			}
		}
		after = declaration.End()
	}
	return nil, token.NoPos
}

// typeMarkers returns the markers of one name that stand above a type.
func (f *File) typeMarkers(typeName, marker string) []*ast.Comment {
	head, after := f.typeHead(typeName)
	return slices.DeleteFunc(f.comments(), func(c *ast.Comment) bool {
		return head == nil || c.Pos() < after || c.Pos() > head.Pos() || !isMarker(c, marker)
	})
}

// IsMarked reports whether a type has a marker of kubebuilder, such as storageversion.
func (f *File) IsMarked(typeName, marker string) bool {
	return len(f.typeMarkers(typeName, marker)) > 0
}

// Mark gives a type a marker, unless it has it.
func (f *File) Mark(typeName, marker string) error {
	head, _ := f.typeHead(typeName)
	if head == nil {
		return fmt.Errorf("%s lacks the type %s, which needs the line \"// %s%s\": declare it there", f.Name, typeName, markerPrefix, marker)
	}
	if f.IsMarked(typeName, marker) {
		return nil
	}
	return f.apply(f.insertingAt(head, "// "+markerPrefix+marker))
}

// Unmark takes a marker from a type, if it has it.
func (f *File) Unmark(typeName, marker string) error {
	var edits []edit
	for _, comment := range f.typeMarkers(typeName, marker) {
		edits = append(edits, f.removing(comment))
	}
	return f.apply(edits...)
}

// ReplaceInComments replaces a text in comments that are no markers.
func (f *File) ReplaceInComments(old, with string) error {
	var edits []edit
	for _, comment := range f.comments() {
		if markerText(comment) == "" && strings.Contains(comment.Text, old) {
			edits = append(edits, f.replacing(comment, strings.ReplaceAll(comment.Text, old, with)))
		}
	}
	return f.apply(edits...)
}

// A Marker is a comment like +kubebuilder:webhook:groups=a,verbs=create;update.
type Marker struct {
	Line int

	values []markerValue
}

// A markerValue is the value of an argument, or one element of it.
type markerValue struct {
	key, text string
	offset    int // in the file
}

// Markers returns the markers of one name, such as webhook.
func (f *File) Markers(name string) (markers []Marker) {
	for _, comment := range f.comments() {
		if arguments, found := strings.CutPrefix(markerText(comment), name+":"); found {
			offset := f.offset(comment.Pos()) + strings.LastIndex(comment.Text, arguments)
			markers = append(markers, Marker{Line: f.line(comment.Pos()), values: markerValues(arguments, offset)})
		}
	}
	return markers
}

// markerValues reads arguments like a=b;c,d={"e", f}. A word before an equals sign is a key, and all other words are its values.
func markerValues(arguments string, offset int) (values []markerValue) {
	const separators = "=,;{} \t\"`"
	key := ""
	for at := 0; at < len(arguments); at++ {
		ends := separators
		if quote := arguments[at]; quote == '"' || quote == '`' {
			ends = string(quote)
			at++
		}
		length := strings.IndexAny(arguments[at:]+ends, ends)
		word := arguments[at : at+length]
		if strings.HasPrefix(arguments[at+length:], "=") {
			key = word
		} else if word != "" {
			values = append(values, markerValue{key, word, offset + at})
		}
		at += length
	}
	return values
}

// Values returns the values of an argument.
func (m Marker) Values(key string) (texts []string) {
	for _, value := range m.values {
		if value.key == key {
			texts = append(texts, value.text)
		}
	}
	return texts
}

// EditMarkers gives each value in the markers of one name the text that change returns for it.
func (f *File) EditMarkers(name string, change func(m Marker, key, value string) string) error {
	var edits []edit
	for _, marker := range f.Markers(name) {
		for _, value := range marker.values {
			edits = append(edits, edit{value.offset, value.offset + len(value.text), change(marker, value.key, value.text)})
		}
	}
	return f.apply(edits...)
}
