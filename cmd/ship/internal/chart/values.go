// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

// documented returns the settings that appear in values.yaml and the README.
func documented(settings []setting) []setting {
	return slices.DeleteFunc(slices.Clone(settings), func(s setting) bool { return s.help == "" })
}

// defaultValue returns s.value. If that is nil and the schema's first type is object, array or
// string, it returns the empty value of that type instead.
func (s setting) defaultValue() any {
	types, _ := s.schema["type"].([]string)
	if s.value != nil || types == nil {
		return s.value
	}
	return fields{"object": fields{}, "array": []any{}, "string": ""}[types[0]]
}

// lineStart matches the first character of each non-empty line. Replacing it with a prefix followed
// by $0 prepends the prefix to those lines.
var lineStart = regexp.MustCompile(`(?m)^.`)

// valuesFile generates values.yaml, with each setting's help as a comment above its default.
func valuesFile(settings []setting) ([]byte, error) {
	var file []byte
	writeIndented := func(depth int, lines string) {
		file = append(file, lineStart.ReplaceAllString(lines, strings.Repeat("  ", depth)+"$0")...)
	}

	previousPath := ""
	for _, s := range documented(settings) {
		keys := strings.Split(s.path, ".")
		depth := len(keys) - 1

		// Open each enclosing section that is not still open from the previous setting.
		for i, section := range keys[:depth] {
			if strings.HasPrefix(previousPath, strings.Join(keys[:i+1], ".")+".") {
				continue
			}
			if i == 0 {
				writeIndented(0, "\n")
			}
			writeIndented(i, section+":\n")
		}

		value := s.defaultValue()
		if _, ok := value.(inherited); ok {
			value = nil
		}
		entry, err := yaml.Marshal(fields{keys[depth]: value})
		if err != nil {
			return nil, err
		}
		writeIndented(depth, lineStart.ReplaceAllString(s.help, "# $0")+"\n"+string(entry))
		previousPath = s.path
	}
	return file, nil
}

// schemaFile generates values.schema.json, which makes Helm reject unknown values.
func schemaFile(settings []setting) ([]byte, error) {
	newSection := func(rejectUnknown bool) fields {
		return fields{
			"type":                 []string{"object", "null"},
			"additionalProperties": !rejectUnknown,
			"properties":           fields{},
		}
	}

	root := newSection(true)
	root["$schema"] = "http://json-schema.org/draft-07/schema#" // this draft is built into Helm

	for _, s := range settings {
		// Descend to the setting's section, creating missing sections on the way.
		keys := strings.Split(s.path, ".")
		properties := root["properties"].(fields)
		for _, key := range keys[:len(keys)-1] {
			if properties[key] == nil {
				// Allow unknown keys in global, because a subchart receives all global values of
				// its parent.
				properties[key] = newSection(key != "global")
			}
			properties = properties[key].(fields)["properties"].(fields)
		}

		schema := maps.Clone(s.schema)
		if s.help != "" {
			schema["description"] = s.help
		}
		properties[keys[len(keys)-1]] = schema
	}
	return json.MarshalIndent(root, "", "  ")
}

// readmeFile generates the chart's README.md, which has a table of the documented settings.
func readmeFile(project string, settings []setting) ([]byte, error) {
	page, err := embedded.ReadFile("files/README.md.txt")
	if err != nil {
		return nil, err
	}

	cellEscaper := strings.NewReplacer("\n", " ", "|", `\|`, "<", "&lt;")
	var rows strings.Builder
	for _, s := range documented(settings) {
		if s.path == fixedListPath {
			continue // users do not set it
		}
		if fromManifests, ok := s.value.(inherited); ok {
			s.value = fromManifests.value
		}

		value, err := json.Marshal(s.defaultValue())
		if err != nil {
			return nil, err
		}

		// Show the default, unless it is too long for the table or would break the Markdown.
		defaultCell := "`" + string(value) + "`"
		if len(value) > 60 || strings.ContainsAny(string(value), "`|") {
			defaultCell = "see `values.yaml`"
		}
		fmt.Fprintf(&rows, "| `%s` | %s | %s |\n", s.path, defaultCell, cellEscaper.Replace(s.help))
	}

	return []byte(strings.NewReplacer("PROJECT", project, "VALUES\n", rows.String()).Replace(string(page))), nil
}
