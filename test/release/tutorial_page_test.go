// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A step is a code block of the tutorial. The word after its language, which readers do not see, says what to do with it:
//
//	sh               run it
//	sh fails         run it, and want an error
//	sh repeat        run it until it prints what the page says
//	sh background    stop the last such command, and leave this one running
//	sh remote        run it with stand-ins for the reader's registry and cluster
//	LANG file=PATH   write the file
//	go edit=PATH     replace the declarations of the same names in the file
//	text             this is what the block before it prints
type step struct {
	line         int
	action, file string
	text, output string
}

var codeBlock = regexp.MustCompile("(?ms)^```(\\w*) ?(\\w*)=?(\\S*)\n(.*?)^```$")

func parseSteps(t *testing.T, page string) (steps []step) {
	t.Helper()
	end := 0
	for _, at := range codeBlock.FindAllStringSubmatchIndex(page, -1) {
		part := func(i int) string { return page[at[2*i]:at[2*i+1]] }
		s := step{line: 1 + strings.Count(page[:at[0]], "\n"), action: part(2), file: part(3), text: part(4)}
		language, prose := part(1), page[end:at[0]]
		end = at[1]
		isCommand := language == "sh" && slices.Contains([]string{"", "fails", "repeat", "background", "remote"}, s.action)
		namesItsFile := (s.action == "file" || s.action == "edit") && strings.Contains(prose, "`"+s.file+"`")
		switch {
		case language == "text" && len(steps) > 0 && strings.TrimSpace(prose) == "":
			steps[len(steps)-1].output = s.text
		case isCommand || namesItsFile:
			steps = append(steps, s)
		default:
			t.Fatalf("line %d: the block is no command, no output of one, and no file that the text before it names", s.line)
		}
	}
	if fences := strings.Count(page, "```"); fences == 0 || fences != 2*len(codeBlock.FindAllString(page, -1)) {
		t.Fatal("the page has no code block, or one that cannot be read")
	}
	return steps
}

var (
	varying = regexp.MustCompile(`\b(\d+(\.\d+)?(ms|s|m))+\b|127\.0\.0\.1:\d+|\d\d:\d\d:\d\d\.\d+`)
	omitted = regexp.MustCompile(` ?(\\\.){3} ?`) // three dots after QuoteMeta
	spaces  = regexp.MustCompile(`[ \t]+`)
)

// matches reports whether the output has the lines of the page, in their order. In those, ... stands for any text. A table that
// begins with NAME must have no other rows. Spaces, times and ports are not compared.
func (s step) matches(output string) bool {
	plain := func(line string) string {
		return spaces.ReplaceAllString(varying.ReplaceAllString(strings.TrimSpace(line), "#"), " ")
	}
	var rest []string
	for line := range strings.Lines(output) {
		rest = append(rest, plain(line))
	}
	inTable := false
	for line := range strings.Lines(s.output) {
		want := regexp.MustCompile("^" + omitted.ReplaceAllString(regexp.QuoteMeta(plain(line)), ".*") + "$")
		i := slices.IndexFunc(rest, want.MatchString)
		if i < 0 || inTable && i > 0 {
			return false
		}
		rest, inTable = rest[i+1:], inTable || strings.HasPrefix(line, "NAME ")
	}
	return !inTable || len(rest) == 0
}

// replaceDeclarations returns the Go file with the types and functions of snippet in place of those with the same names.
func replaceDeclarations(t *testing.T, file, snippet string) string {
	t.Helper()
	old := declarations(t, file)
	for name, text := range declarations(t, "package p\n"+snippet) {
		if old[name] == "" {
			t.Fatalf("there is no %s to replace in:\n%s", name, file)
		}
		file = strings.Replace(file, old[name], text, 1)
	}
	return file
}

// declarations returns the text of each type and function with its comment, by name.
func declarations(t *testing.T, source string) map[string]string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.ParseComments)
	must(t, err)
	all := map[string]string{}
	add := func(name *ast.Ident, doc *ast.CommentGroup, d ast.Decl) {
		start := d.Pos()
		if doc != nil {
			start = doc.Pos()
		}
		all[name.Name] = source[start-file.FileStart : d.End()-file.FileStart]
	}
	for _, declared := range file.Decls {
		switch d := declared.(type) {
		case *ast.FuncDecl:
			add(d.Name, d.Doc, d)
		case *ast.GenDecl:
			if d.Tok == token.TYPE {
				add(d.Specs[0].(*ast.TypeSpec).Name, d.Doc, d)
			}
		}
	}
	return all
}

func TestTutorialCanBeParsed(t *testing.T) {
	if steps := parseSteps(t, read(t, "../../docs/tutorial.md")); len(steps) < 20 {
		t.Errorf("found only %d steps", len(steps))
	}
}

func TestOutputMatchesThePage(t *testing.T) {
	s := step{output: "made ... in 2s\nNAME  AGE\na     1s\n"}
	for output, want := range map[string]bool{
		"noise\nmade it in 1m3s\nnoise\nNAME AGE\na 20s\n": true,
		"lost it in 2s\nNAME AGE\na 1s\n":                  false,
		"NAME AGE\na 1s\nmade it in 2s\n":                  false,
		"made it in 2s\nNAME AGE\nb 1s\na 1s\n":            false,
		"made it in 2s\nNAME AGE\na 1s\nb 1s\n":            false,
	} {
		if got := s.matches(output); got != want {
			t.Errorf("%q: got %v, want %v", output, got, want)
		}
	}
}
