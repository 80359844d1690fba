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

// A step is a code block of the tutorial. The word after its language, which readers do not see,
// says what to do with it:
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
	line         int    // where the block starts in the page
	action, file string // from the opening fence, as listed above
	text         string // the content of the block
	output       string // what the command must print; see matches
}

// codeBlock matches a fenced block that opens with "LANGUAGE [ACTION[=FILE]]".
var codeBlock = regexp.MustCompile(
	"(?ms)^```(?P<language>\\w*) ?(?P<action>\\w*)=?(?P<file>\\S*)\n(?P<text>.*?)^```$")

var shellActions = []string{"", "fails", "repeat", "background", "remote"}

// parseSteps returns the steps of a Markdown page. A block that it does not understand fails the
// test, so that none goes untested.
func parseSteps(t *testing.T, page string) (steps []step) {
	t.Helper()
	previousEnd := 0
	for _, offsets := range codeBlock.FindAllStringSubmatchIndex(page, -1) {
		group := func(name string) string {
			i := codeBlock.SubexpIndex(name)
			return page[offsets[2*i]:offsets[2*i+1]]
		}
		start, end := offsets[0], offsets[1]
		s := step{
			line:   1 + strings.Count(page[:start], "\n"),
			action: group("action"),
			file:   group("file"),
			text:   group("text"),
		}
		language := group("language")
		prose := page[previousEnd:start]
		previousEnd = end

		isOutput := language == "text" && len(steps) > 0 && strings.TrimSpace(prose) == ""
		isCommand := language == "sh" && slices.Contains(shellActions, s.action)
		namesItsFile := (s.action == "file" || s.action == "edit") && strings.Contains(prose, "`"+s.file+"`")
		switch {
		case isOutput:
			steps[len(steps)-1].output = s.text
		case isCommand || namesItsFile:
			steps = append(steps, s)
		default:
			t.Fatalf("line %d: want a command, its output, or a file that the preceding text names", s.line)
		}
	}

	if fences := strings.Count(page, "```"); fences == 0 || fences != 2*len(codeBlock.FindAllString(page, -1)) {
		t.Fatal("the page has no code block, or one that cannot be read")
	}
	return steps
}

var (
	timeOrPort = regexp.MustCompile(`\b(\d+(\.\d+)?(ms|s|m))+\b|127\.0\.0\.1:\d+|\d\d:\d\d:\d\d\.\d+`)
	ellipsis   = regexp.MustCompile(` ?(\\\.){3} ?`) // three dots after QuoteMeta
	spaces     = regexp.MustCompile(`[ \t]+`)
)

// matches reports whether output contains the lines of s.output in order. In those lines, "..."
// stands for any text. Other lines may come between them, except after a table header that begins
// with NAME. Spacing, times and ports are ignored.
func (s step) matches(output string) bool {
	normalize := func(line string) string {
		return spaces.ReplaceAllString(timeOrPort.ReplaceAllString(strings.TrimSpace(line), "#"), " ")
	}
	var unmatched []string
	for line := range strings.Lines(output) {
		unmatched = append(unmatched, normalize(line))
	}

	inTable := false
	for line := range strings.Lines(s.output) {
		pattern := ellipsis.ReplaceAllString(regexp.QuoteMeta(normalize(line)), ".*")
		i := slices.IndexFunc(unmatched, regexp.MustCompile("^"+pattern+"$").MatchString)
		missing, afterExtraRow := i < 0, inTable && i > 0
		if missing || afterExtraRow {
			return false
		}
		unmatched = unmatched[i+1:]
		inTable = inTable || strings.HasPrefix(line, "NAME ")
	}
	return !inTable || len(unmatched) == 0
}

// replaceDeclarations returns the Go file with the types and functions of snippet in place of those
// with the same names.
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

	byName := map[string]string{}
	add := func(name *ast.Ident, doc *ast.CommentGroup, d ast.Decl) {
		start := d.Pos()
		if doc != nil {
			start = doc.Pos()
		}
		byName[name.Name] = source[start-file.FileStart : d.End()-file.FileStart]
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
	return byName
}

// This finds a malformed block even with -short, which skips TestTutorial.
func TestTutorialCanBeParsed(t *testing.T) {
	if steps := parseSteps(t, read(t, "../../docs/tutorial.md")); len(steps) < 20 {
		t.Errorf("found only %d steps", len(steps))
	}
}

func TestOutputMatchesThePage(t *testing.T) {
	s := step{output: "made ... in 2s\nNAME  AGE\na     1s\n"}
	for _, test := range []struct {
		name, output string
		want         bool
	}{
		{name: "extra lines, other times", output: "noise\nmade it in 1m3s\nnoise\nNAME AGE\na 20s\n", want: true},
		{name: "different word", output: "lost it in 2s\nNAME AGE\na 1s\n", want: false},
		{name: "wrong order", output: "NAME AGE\na 1s\nmade it in 2s\n", want: false},
		{name: "extra first row", output: "made it in 2s\nNAME AGE\nb 1s\na 1s\n", want: false},
		{name: "extra last row", output: "made it in 2s\nNAME AGE\na 1s\nb 1s\n", want: false},
	} {
		equal(t, test.name, s.matches(test.output), test.want)
	}
}
