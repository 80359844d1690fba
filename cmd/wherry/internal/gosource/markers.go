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

// markerText returns the text after "+kubebuilder:", or "" if comment is not a marker.
func markerText(comment *ast.Comment) string {
	text, isMarker := strings.CutPrefix(strings.TrimSpace(strings.TrimPrefix(comment.Text, "//")), markerPrefix)
	if !isMarker {
		return ""
	}
	return text
}

// isMarker reports whether comment is the named marker, with or without arguments.
func isMarker(comment *ast.Comment, name string) bool {
	rest, found := strings.CutPrefix(markerText(comment), name)
	if !found {
		return false
	}
	return rest == "" || rest[0] == ':' || rest[0] == '='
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

// insertingAt returns an edit that inserts lines above node, with the same indentation. If node is
// a comment at the end of a line of code, the lines go below it instead.
func (f *File) insertingAt(node ast.Node, lines string) edit {
	indent := f.indent(node)
	lines = strings.ReplaceAll(strings.TrimSpace(lines), "\n", "\n"+indent)

	before, _ := f.around(node)
	if _, isComment := node.(*ast.Comment); isComment && before != indent {
		return f.inserting(node.End(), "\n"+indent+lines)
	}
	return f.inserting(node.Pos(), lines+"\n"+indent)
}

// typeHead returns the node that begins the declaration of the named type, and the position where
// the preceding code ends. The type's markers lie between the two. head is nil if the file does not
// declare the type.
func (f *File) typeHead(name string) (head ast.Node, previousEnd token.Pos) {
	previousEnd = f.syntax.Name.End()
	for _, declaration := range f.syntax.Decls {
		if block, ok := declaration.(*ast.GenDecl); ok && block.Tok == token.TYPE {
			for _, spec := range block.Specs {
				switch {
				case spec.(*ast.TypeSpec).Name.Name != name:
					previousEnd = spec.End()
				case block.Lparen.IsValid(): // inside type ( ... )
					return spec, previousEnd
				default:
					return block, previousEnd
				}
			}
		}
		previousEnd = declaration.End()
	}
	return nil, token.NoPos
}

// typeMarkers returns each occurrence of the named marker above a type's declaration.
func (f *File) typeMarkers(typeName, marker string) []*ast.Comment {
	head, previousEnd := f.typeHead(typeName)
	return slices.DeleteFunc(f.comments(), func(c *ast.Comment) bool {
		return head == nil || c.Pos() < previousEnd || c.Pos() > head.Pos() || !isMarker(c, marker)
	})
}

// IsMarked reports whether a type has a kubebuilder marker, such as storageversion.
func (f *File) IsMarked(typeName, marker string) bool {
	return len(f.typeMarkers(typeName, marker)) > 0
}

// Mark adds a marker to a type, unless the type already has it.
func (f *File) Mark(typeName, marker string) error {
	head, _ := f.typeHead(typeName)
	if head == nil {
		return fmt.Errorf("%s does not declare the type %s, which needs the line \"// %s%s\": declare it there",
			f.Name, typeName, markerPrefix, marker)
	}
	if f.IsMarked(typeName, marker) {
		return nil
	}
	return f.apply(f.insertingAt(head, "// "+markerPrefix+marker))
}

// Unmark removes a marker from a type, if present.
func (f *File) Unmark(typeName, marker string) error {
	var edits []edit
	for _, comment := range f.typeMarkers(typeName, marker) {
		edits = append(edits, f.removing(comment))
	}
	return f.apply(edits...)
}

// IsPackageMarked reports whether the file has the named kubebuilder marker at package level,
// meaning neither inside a declaration nor in a type's doc comment.
func (f *File) IsPackageMarked(marker string) bool {
	return slices.ContainsFunc(f.comments(), func(comment *ast.Comment) bool {
		return isMarker(comment, marker) && !f.belongsToDeclaration(comment)
	})
}

func (f *File) belongsToDeclaration(comment *ast.Comment) bool {
	return slices.ContainsFunc(f.syntax.Decls, func(declaration ast.Decl) bool {
		start := declaration.Pos()
		if block, ok := declaration.(*ast.GenDecl); ok && block.Tok == token.TYPE && block.Doc != nil {
			start = block.Doc.Pos()
		}
		return start <= comment.Pos() && comment.Pos() < declaration.End()
	})
}

// MarkPackage adds a marker above the package clause.
func (f *File) MarkPackage(marker string) error {
	return f.apply(f.inserting(f.syntax.Package, "// "+markerPrefix+marker+"\n"))
}

// ReplaceInComments replaces oldText with newText in all comments except kubebuilder markers.
func (f *File) ReplaceInComments(oldText, newText string) error {
	var edits []edit
	for _, comment := range f.comments() {
		if markerText(comment) == "" && strings.Contains(comment.Text, oldText) {
			edits = append(edits, f.replacing(comment, strings.ReplaceAll(comment.Text, oldText, newText)))
		}
	}
	return f.apply(edits...)
}

// A Marker is a comment like +kubebuilder:webhook:groups=a,verbs=create;update.
type Marker struct {
	Line int

	values []markerValue
}

// A markerValue is the value of a marker's argument, or one element if the value is a list.
type markerValue struct {
	key, text string
	offset    int // where text begins in the file
}

// Markers returns the file's markers with the given name, such as webhook.
func (f *File) Markers(name string) (markers []Marker) {
	for _, comment := range f.comments() {
		if arguments, found := strings.CutPrefix(markerText(comment), name+":"); found {
			offset := f.offset(comment.Pos()) + strings.LastIndex(comment.Text, arguments)
			markers = append(markers, Marker{Line: f.line(comment.Pos()), values: markerValues(arguments, offset)})
		}
	}
	return markers
}

// markerValues parses marker arguments such as a=b;c,d={"e", f}. A word before an equals sign is a
// key, and the words up to the next key are its values. offset is the position of arguments in the
// file.
func markerValues(arguments string, offset int) (values []markerValue) {
	const separators = "=,;{} \t\"`"
	key := ""
	for i := 0; i < len(arguments); i++ {
		// A quoted word ends at the closing quote, and any other word at the next separator.
		terminators := separators
		if quote := arguments[i]; quote == '"' || quote == '`' {
			terminators = string(quote)
			i++
		}

		// Appending the terminators guarantees a match for the last word too.
		length := strings.IndexAny(arguments[i:]+terminators, terminators)
		word := arguments[i : i+length]
		if strings.HasPrefix(arguments[i+length:], "=") {
			key = word
		} else if word != "" {
			values = append(values, markerValue{key, word, offset + i})
		}
		i += length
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

// EditMarkers replaces each value in the named markers with the text that change returns for it.
func (f *File) EditMarkers(name string, change func(m Marker, key, value string) string) error {
	var edits []edit
	for _, marker := range f.Markers(name) {
		for _, value := range marker.values {
			edits = append(edits, edit{value.offset, value.offset + len(value.text), change(marker, value.key, value.text)})
		}
	}
	return f.apply(edits...)
}
