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

// A Kustomization edits a kustomization.yaml. If a method cannot make its edit, the error tells the
// user what to change by hand so that the same call will succeed.
type Kustomization struct{ File *File }

// Add adds items, a YAML list in block style (with dashes). Paths go into resources, and mappings
// into patches. Items that are already present are skipped, and an item that is commented out
// replaces its comment.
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

// add adds one item to list, as described at Add. item is its text, and node its parsed form.
func (k Kustomization) add(list List, item string, node *yaml.Node) error {
	if slices.ContainsFunc(list.items(), func(other *yaml.Node) bool { return sameEntry(node, other) }) {
		return nil
	}

	index := len(list.items())
	text := source(k.File.text)
	if first, last := commentedOut(text, node); first > 0 {
		// Insert before the first item that follows the comment.
		nextIndex := slices.IndexFunc(list.items(), func(other *yaml.Node) bool { return other.Line > first })
		if nextIndex >= 0 {
			index = nextIndex
		}

		// Remove the comment, which must not change any data.
		err := k.File.replace(text.withoutLines(first, last), func(*yaml.Node) {})
		if err != nil {
			return err
		}
	}
	return list.Insert(index, item)
}

// sameEntry reports whether two items name the same file. Items that name no file, such as inline
// patches, are compared by their data.
func sameEntry(a, b *yaml.Node) bool {
	if file := fileOf(a); file != "" {
		return file == fileOf(b)
	}
	return sameData(a, b) || samePatch(a, b)
}

// samePatch reports whether two items apply the same inline patch to the same target. sameData is
// not enough, because a patch is a string, so it would treat differences in formatting as
// significant.
func samePatch(a, b *yaml.Node) bool {
	// An invalid patch has no documents.
	patchA, _ := parse(textOf(a, "patch"))
	patchB, _ := parse(textOf(b, "patch"))
	return len(patchA) > 0 && slices.EqualFunc(patchA, patchB, sameData) && sameData(valueOf(a, "target"), valueOf(b, "target"))
}

// fileOf returns the path in an item of the form "- PATH" or "- path: PATH", and otherwise "".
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

// commentedOut returns the first and last line of a commented-out copy of item, or zeros if there
// is none.
func commentedOut(text source, item *yaml.Node) (first, last int) {
	// Starting at each line, keep uncommenting lines for as long as they parse as a single item.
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

// index returns the index of a path among the resources, or -1.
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

// Replace replaces a path among the resources with replacement. It does nothing if replacement is
// already listed.
func (k Kustomization) Replace(resource, replacement string) error {
	if k.Has(replacement) {
		return nil
	}

	err := k.File.noPlace() // stays set unless the resource is in a list that can be edited
	pos := k.File.List("resources").position()
	if k.Has(resource) && pos != nil && pos.in(k.File.documents).Kind == yaml.SequenceNode {
		err = k.File.setText(pos.child(k.index(resource)), replacement)
	}
	if err != nil {
		return fmt.Errorf("%w; use %s instead of %s in its resources by hand, and repeat the command", err, replacement, resource)
	}
	return nil
}
