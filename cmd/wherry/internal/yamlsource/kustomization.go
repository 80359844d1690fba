// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlsource

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// A Kustomization is a kustomization.yaml. Its errors say what to edit by hand. After such an edit, the method succeeds.
type Kustomization struct{ File *File }

// Add adds items, which are given as a list with dashes. A path goes into resources, and a mapping into patches. An item that is there
// already is left as it is. If the file has the item as a comment, the item takes the comment's place.
func (k Kustomization) Add(items string) error {
	documents, err := parse(items)
	if err != nil || len(documents) != 1 || documents[0].Kind != yaml.SequenceNode {
		return fmt.Errorf("%q is not a list for %s", items, k.File.Name)
	}
	for _, node := range documents[0].Content {
		text, key := source(items), "resources"
		if node.Kind == yaml.MappingNode {
			key = "patches"
		}
		first, last := text.itemLines(node)
		item := items[text.lineStart(first):text.lineStart(last+1)]
		err := k.add(k.File.List(key), item, node)
		if err != nil {
			return fmt.Errorf("%w; add this to its %s by hand, and repeat the command:\n%s", err, key, strings.TrimRight(item, "\n"))
		}
	}
	return nil
}

func (k Kustomization) add(list List, item string, node *yaml.Node) error {
	if slices.ContainsFunc(list.items(), func(other *yaml.Node) bool { return sameEntry(node, other) }) {
		return nil
	}
	index := len(list.items())
	text := source(k.File.text)
	if first, last := commentedOut(text, node); first > 0 {
		later := slices.IndexFunc(list.items(), func(other *yaml.Node) bool { return other.Line > first })
		if later >= 0 {
			index = later
		}
		err := k.File.replace(text.withoutLines(first, last), func(*yaml.Node) {})
		if err != nil {
			return err
		}
	}
	return list.Insert(index, item)
}

// sameEntry reports whether two items name the same file, or else have the same data.
func sameEntry(a, b *yaml.Node) bool {
	if file := fileOf(a); file != "" {
		return file == fileOf(b)
	}
	return sameData(a, b)
}

func fileOf(item *yaml.Node) string {
	name := textOf(item)
	if name == "" {
		name = textOf(item, "path")
	}
	if name == "" {
		return ""
	}
	return path.Clean(name)
}

// commentedOut returns the lines of a comment that is this item without its number signs, or zeros.
func commentedOut(text source, item *yaml.Node) (first, last int) {
	for first, count := 1, text.lineCount(); first <= count; first++ {
		uncommented := ""
		for last := first; last <= count && text.isComment(last); last++ {
			uncommented += strings.TrimPrefix(strings.TrimSpace(text.line(last)), "#") + "\n"
			node, err := parseItem(uncommented)
			if err != nil {
				break
			}
			if sameData(node, item) {
				return first, last
			}
		}
	}
	return 0, 0
}

func (k Kustomization) index(resource string) int {
	return slices.IndexFunc(k.File.List("resources").items(), func(item *yaml.Node) bool { return fileOf(item) == path.Clean(resource) })
}

// Has reports whether a path is among the resources.
func (k Kustomization) Has(resource string) bool { return k.index(resource) >= 0 }

// Remove removes a path from the resources, if it is there.
func (k Kustomization) Remove(resource string) error {
	for k.Has(resource) {
		err := k.File.List("resources").Remove(k.index(resource))
		if err != nil {
			return fmt.Errorf("%w; remove %s from its resources by hand, and repeat the command", err, resource)
		}
	}
	return nil
}

// Replace puts another path in the place of one of the resources, unless that other is there already.
func (k Kustomization) Replace(resource, with string) error {
	if k.Has(with) {
		return nil
	}
	err := k.File.noPlace()
	at := k.File.List("resources").position()
	if k.Has(resource) && at != nil && at.in(k.File.documents).Kind == yaml.SequenceNode {
		err = k.File.setText(at.child(k.index(resource)), with)
	}
	if err != nil {
		return fmt.Errorf("%w; put %s in the place of %s in its resources by hand, and repeat the command", err, with, resource)
	}
	return nil
}
