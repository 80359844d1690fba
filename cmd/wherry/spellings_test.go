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

// spellings save a project's files in other ways that mean the same. Each takes what it returns, too.
var spellings = map[string]func(name, text string) string{
	"plain": func(_, text string) string { return text },
	"indented lists": inYAML(func(document *yaml.Node) string {
		return encodeYAML(document, 4)
	}),
	"flow style": inYAML(func(document *yaml.Node) string {
		var data yaml.Node
		_ = data.Encode(decodeYAML(document)) // it came from YAML
		for _, node := range append(data.Content, &data) {
			node.Style |= yaml.FlowStyle
		}
		if data.Kind == yaml.SequenceNode { // kustomize takes a patch that begins with a bracket for JSON
			data.Style = 0
		}
		return encodeYAML(&data, 2)
	}),
	"JSON": inYAML(func(document *yaml.Node) string {
		text, _ := json.MarshalIndent(decodeYAML(document), "", "  ") // it came from YAML
		return string(text) + "\n"
	}),
	"CRLF and BOM": func(_, text string) string {
		return "\uFEFF" + strings.ReplaceAll(strings.ReplaceAll(strings.TrimPrefix(text, "\uFEFF"), "\r\n", "\n"), "\n", "\r\n")
	},
	"comments and empty documents": func(name, text string) string {
		commented := inYAML(func(document *yaml.Node) string {
			commentAll(document)
			return encodeYAML(document, 2)
		})(name, text)
		if path.Ext(name) != ".yaml" || strings.Contains(name, "patch") { // kustomize wants a JSON patch alone in its file
			return commented
		}
		return "# kind: None\n---\n" + commented + "---\n# the end, without a line feed"
	},
}

func inYAML(spell func(document *yaml.Node) string) func(name, text string) string {
	return func(name, text string) string {
		if path.Ext(name) == ".go" {
			return text
		}
		var documents []string
		for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
			var document yaml.Node
			err := decoder.Decode(&document)
			if errors.Is(err, io.EOF) {
				return strings.Join(documents, "---\n")
			}
			if err != nil {
				panic(fmt.Sprintf("%s: %v\n%s", name, err, text))
			}
			if decodeYAML(&document) != nil {
				documents = append(documents, spell(&document))
			}
		}
	}
}

func decodeYAML(document *yaml.Node) (data any) {
	_ = document.Decode(&data) // it was parsed
	return data
}

func encodeYAML(node *yaml.Node, indent int) string {
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(indent)
	err := errors.Join(encoder.Encode(node), encoder.Close())
	if err != nil {
		panic(err)
	}
	return text.String()
}

// commentAll puts a comment that looks like YAML above each key and item, and one behind each value.
func commentAll(node *yaml.Node) {
	if node.Style&yaml.FlowStyle != 0 {
		return
	}
	for i, child := range node.Content {
		isValue := node.Kind == yaml.MappingNode && i%2 == 1
		if !isValue && node.Kind != yaml.DocumentNode {
			child.HeadComment = "# - name: größe"
		}
		if child.Kind == yaml.ScalarNode && child.Value != "" && (isValue || node.Kind == yaml.SequenceNode) {
			child.LineComment = "# resources: [a, b]"
		}
		commentAll(child)
	}
}

// TestSpellings runs each verb on projects that are saved in another way before each command. All must render the same manifests.
func TestSpellings(t *testing.T) {
	var mutex sync.Mutex
	rendered := map[string][]string{}
	t.Run("each", func(t *testing.T) {
		for name, spell := range spellings {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				params := scriptParams(t)
				params.Files = []string{"testdata/spellings.txt"}
				params.Cmds["respell"] = func(ts *testscript.TestScript, _ bool, _ []string) { respell(ts, spell) }
				params.Cmds["rendered"] = func(ts *testscript.TestScript, _ bool, folders []string) {
					text := ""
					for _, folder := range folders {
						renderCommand(ts, false, []string{folder})
						text += ts.ReadFile("stdout")
					}
					mutex.Lock()
					defer mutex.Unlock()
					rendered[name] = append(rendered[name], text)
				}
				testscript.Run(t, params)
			})
		}
	})
	if t.Failed() || rendered["plain"] == nil { // -run may have chosen another alone
		return
	}
	for name, steps := range rendered {
		for i, want := range rendered["plain"] {
			if steps[i] != want {
				t.Fatalf("with %s, step %d renders:\n%s\nand the plain project:\n%s", name, i+1, steps[i], want)
			}
		}
	}
}

func respell(ts *testscript.TestScript, spell func(name, text string) string) {
	for _, name := range slices.Sorted(maps.Keys(contents(ts))) {
		if name == "PROJECT" || path.Ext(name) == ".go" || path.Ext(name) == ".yaml" {
			ts.Check(os.WriteFile(ts.MkAbs(name), []byte(spell(name, ts.ReadFile(name))), 0o644))
		}
	}
}
