// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"go.yaml.in/yaml/v3"
)

// A spelling reformats a file without changing its meaning. It must accept its own output.
type spelling func(name, text string) string

var spellings = map[string]spelling{
	"plain":                        func(_, text string) string { return text },
	"indented lists":               forEachDocument(withIndentedLists),
	"flow style":                   forEachDocument(inFlowStyle),
	"JSON":                         forEachDocument(asJSON),
	"CRLF and BOM":                 withCRLFAndBOM,
	"comments and empty documents": withCommentsAndEmptyDocuments,
}

// The commands edit a project correctly however its files are formatted.
//
// One case runs testdata/spellings.txt, and reformats the project with one spelling before each
// command. At each step, kustomize must render the same manifests as for "plain". To add a case, add
// a spelling. To repeat one, include "plain": -run 'TestSpellings/each/(plain|JSON)'.
func TestSpellings(t *testing.T) {
	var mutex sync.Mutex
	rendered := map[string][]string{} // the manifests at each step, by spelling

	t.Run("each", func(t *testing.T) { // returns when its parallel subtests have finished
		for name, spell := range spellings {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				runSpellingScript(t, spell, func(manifests string) {
					mutex.Lock()
					defer mutex.Unlock()
					rendered[name] = append(rendered[name], manifests)
				})
			})
		}
	})
	if t.Failed() {
		return
	}

	for name, steps := range rendered {
		for i, want := range rendered["plain"] {
			if got := steps[i]; got != want {
				t.Fatalf("with %s, step %d renders:\n%s\nwant, as for plain:\n%s", name, i+1, got, want)
			}
		}
	}
}

// runSpellingScript runs the script with two more commands. "respell" reformats the project, and
// "rendered DIR..." passes the manifests of those directories to record.
func runSpellingScript(t *testing.T, spell spelling, record func(manifests string)) {
	params := scriptParams(t)
	params.Files = []string{"testdata/spellings.txt"}
	params.Cmds["respell"] = func(ts *testscript.TestScript, _ bool, _ []string) {
		for _, name := range slices.Sorted(maps.Keys(readTree(ts))) {
			if name == "PROJECT" || path.Ext(name) == ".go" || path.Ext(name) == ".yaml" {
				text := spell(name, ts.ReadFile(name))
				ts.Check(os.WriteFile(ts.MkAbs(name), []byte(text), 0o644))
			}
		}
	}
	params.Cmds["rendered"] = func(ts *testscript.TestScript, _ bool, dirs []string) {
		manifests := ""
		for _, dir := range dirs {
			renderCommand(ts, false, []string{dir})
			manifests += ts.ReadFile("stdout")
		}
		record(manifests)
	}
	testscript.Run(t, params)
}

// forEachDocument returns a spelling that formats each non-empty YAML document. It skips Go files.
func forEachDocument(format func(document *yaml.Node) string) spelling {
	return func(name, text string) string {
		if path.Ext(name) == ".go" {
			return text
		}

		var documents []string
		decoder := yaml.NewDecoder(strings.NewReader(text))
		for {
			var document yaml.Node
			err := decoder.Decode(&document)
			if errors.Is(err, io.EOF) {
				return strings.Join(documents, "---\n")
			}
			if err != nil {
				panic(fmt.Sprintf("%s: %v\n%s", name, err, text))
			}
			if decodeYAML(&document) != nil {
				documents = append(documents, format(&document))
			}
		}
	}
}

func withIndentedLists(document *yaml.Node) string { return encodeYAML(document, 4) }

func inFlowStyle(document *yaml.Node) string {
	var root yaml.Node
	_ = root.Encode(decodeYAML(document)) // cannot fail for decoded YAML
	for _, child := range root.Content {
		child.Style |= yaml.FlowStyle
	}
	root.Style |= yaml.FlowStyle
	if root.Kind == yaml.SequenceNode {
		root.Style = 0 // kustomize would read a patch that begins with a bracket as JSON
	}
	return encodeYAML(&root, 2)
}

func asJSON(document *yaml.Node) string {
	text, _ := json.MarshalIndent(decodeYAML(document), "", "  ") // cannot fail for a manifest
	return string(text) + "\n"
}

func withCRLFAndBOM(_, text string) string {
	const byteOrderMark = "\uFEFF"
	plain := strings.ReplaceAll(strings.TrimPrefix(text, byteOrderMark), "\r\n", "\n")
	return byteOrderMark + strings.ReplaceAll(plain, "\n", "\r\n")
}

func withCommentsAndEmptyDocuments(name, text string) string {
	withComments := forEachDocument(func(document *yaml.Node) string {
		addMisleadingComments(document)
		return encodeYAML(document, 2)
	})
	text = withComments(name, text)

	// kustomize requires a JSON patch to be the only document in its file.
	if path.Ext(name) != ".yaml" || strings.Contains(name, "patch") {
		return text
	}
	return "# kind: None\n---\n" + text + "---\n# the end, without a line feed"
}

// addMisleadingComments puts a comment that looks like YAML above each key and list item, and after
// each scalar value.
func addMisleadingComments(node *yaml.Node) {
	if node.Style&yaml.FlowStyle != 0 {
		return
	}
	for i, child := range node.Content {
		isMapValue := node.Kind == yaml.MappingNode && i%2 == 1 // keys and values alternate
		isListItem := node.Kind == yaml.SequenceNode
		isScalar := child.Kind == yaml.ScalarNode && child.Value != ""
		if !isMapValue && node.Kind != yaml.DocumentNode {
			child.HeadComment = "# - name: größe"
		}
		if isScalar && (isMapValue || isListItem) {
			child.LineComment = "# resources: [a, b]"
		}
		addMisleadingComments(child)
	}
}

func decodeYAML(document *yaml.Node) (data any) {
	_ = document.Decode(&data) // the document has already been parsed
	return data
}

func encodeYAML(node *yaml.Node, indent int) string {
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(indent)
	if err := errors.Join(encoder.Encode(node), encoder.Close()); err != nil {
		panic(err)
	}
	return text.String()
}
