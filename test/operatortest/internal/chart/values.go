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

// documented returns the settings that values.yaml and the README have.
func documented(settings []setting) []setting {
	return slices.DeleteFunc(slices.Clone(settings), func(s setting) bool { return s.help == "" })
}

func (s setting) defaultValue() any {
	types, _ := s.schema["type"].([]string)
	if s.value != nil || types == nil {
		return s.value
	}
	return fields{"object": fields{}, "array": []any{}, "string": ""}[types[0]]
}

var lineStart = regexp.MustCompile(`(?m)^.`)

// valuesFile returns values.yaml.
func valuesFile(settings []setting) ([]byte, error) {
	var file []byte
	write := func(depth int, lines string) {
		file = append(file, lineStart.ReplaceAllString(lines, strings.Repeat("  ", depth)+"$0")...)
	}
	previous := ""
	for _, s := range documented(settings) {
		keys := strings.Split(s.path, ".")
		depth := len(keys) - 1
		for i, section := range keys[:depth] {
			if strings.HasPrefix(previous, strings.Join(keys[:i+1], ".")+".") {
				continue
			}
			if i == 0 {
				write(0, "\n")
			}
			write(i, section+":\n")
		}
		entry, err := yaml.Marshal(fields{keys[depth]: s.defaultValue()})
		if err != nil {
			return nil, err
		}
		write(depth, lineStart.ReplaceAllString(s.help, "# $0")+"\n"+string(entry))
		previous = s.path
	}
	return file, nil
}

// schemaFile returns values.schema.json, with which Helm refuses unknown values.
func schemaFile(settings []setting) ([]byte, error) {
	newSection := func(closed bool) fields {
		return fields{"type": []string{"object", "null"}, "additionalProperties": !closed, "properties": fields{}}
	}
	root := newSection(true)
	root["$schema"] = "http://json-schema.org/draft-07/schema#" // Helm has it built in
	for _, s := range settings {
		keys := strings.Split(s.path, ".")
		properties := root["properties"].(fields)
		for _, key := range keys[:len(keys)-1] {
			if properties[key] == nil {
				properties[key] = newSection(key != "global") // a sub-chart gets all global values of its parent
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

// readmeFile returns README.md.
func readmeFile(project string, settings []setting) ([]byte, error) {
	page, err := embedded.ReadFile("files/README.md.txt")
	if err != nil {
		return nil, err
	}
	cell := strings.NewReplacer("\n", " ", "|", `\|`, "<", "&lt;")
	var rows strings.Builder
	for _, s := range documented(settings) {
		value, err := json.Marshal(s.defaultValue())
		if err != nil {
			return nil, err
		}
		shown := "`" + string(value) + "`"
		if len(value) > 60 || strings.ContainsAny(string(value), "`|") {
			shown = "see `values.yaml`"
		}
		fmt.Fprintf(&rows, "| `%s` | %s | %s |\n", s.path, shown, cell.Replace(s.help))
	}
	return []byte(strings.NewReplacer("PROJECT", project, "VALUES\n", rows.String()).Replace(string(page))), nil
}
