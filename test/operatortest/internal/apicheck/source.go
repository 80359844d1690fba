// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apicheck

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/test/operatortest/internal/spelling"
)

// A source holds what the checks need from a project's Go files: the controller-gen markers and the
// named types.
type source struct {
	markers []*marker
	types   map[typeName]*declaration
}

// A typeName identifies a type by its package's directory and its name.
type typeName struct{ dir, name string }

// A marker is one controller-gen marker, such as +kubebuilder:default=1, along with where it
// appears.
type marker struct {
	spelling.Marker
	file string
	line int

	owner        *declaration // the type or field that it describes, or nil
	packageLevel bool         // whether controller-gen reads a package's markers here
}

// A declaration is either a field or a type, with its markers.
type declaration struct {
	field    *ast.Field
	typeSpec *ast.TypeSpec
	markers  []*marker
}

// last returns the declaration's last marker with the given name, or nil.
func (d *declaration) last(name string) *marker {
	for _, m := range slices.Backward(d.markers) {
		if m.Name == name {
			return m
		}
	}
	return nil
}

// readSource parses the named Go files. It skips generated files, and those that the compiler will
// report as unreadable or malformed.
func readSource(project fs.FS, names []string) *source {
	s := &source{types: map[typeName]*declaration{}}
	for _, name := range names {
		data, err := fs.ReadFile(project, name)
		if err != nil {
			continue
		}

		// Strip carriage returns, or the parser drops them from comments and miscalculates their end.
		code := strings.ReplaceAll(string(data), "\r", "")
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, name, code, parser.ParseComments|parser.SkipObjectResolution)
		if err == nil && !ast.IsGenerated(file) {
			s.add(files.File(file.Pos()), newLayout(file, code))
		}
	}
	return s
}

// disabledCode matches a commented-out field or type, whose markers nobody expects to work.
var disabledCode = regexp.MustCompile("(?m)`json:\"|^\\s*type [A-Z]")

// add adds the types and the markers of one file.
func (s *source) add(file *token.File, l *layout) {
	for _, d := range l.types {
		s.types[typeName{path.Dir(file.Name()), d.typeSpec.Name.Name}] = d
	}

	for _, group := range l.file.Comments {
		if !l.docs[group] && disabledCode.MatchString(group.Text()) {
			continue
		}

		for _, comment := range group.List {
			parsed, ok := spelling.ParseMarker(comment.Text)
			if !ok {
				continue
			}

			m := &marker{
				Marker:       parsed,
				file:         file.Name(),
				line:         file.Line(comment.Pos()),
				owner:        l.ownerOf(group),
				packageLevel: l.isPackageLevel(group),
			}
			s.markers = append(s.markers, m)
			if m.owner != nil {
				m.owner.markers = append(m.owner.markers, m)
			}
		}
	}
}
