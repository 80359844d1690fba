// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package normalize

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
)

// withoutDuplicates removes duplicate items from a list, because server-side apply rejects two
// items with the same key although Create accepts them. field is the name of the list, such as
// "env". Only duplicates that can be removed without changing the list's meaning are affected. The
// result reuses the memory of items.
func withoutDuplicates(field string, items []any) []any {
	if len(items) < 2 {
		return items
	}

	switch field {
	case "env":
		return withoutOverridden(items)
	case "hostAliases":
		return mergeAliases(items)
	case "imagePullSecrets", "ports", "secrets":
		seen := map[string]bool{}
		return slices.DeleteFunc(items, func(item any) bool {
			text, _ := json.Marshal(item) // cannot fail, because item is decoded JSON
			repeated := seen[string(text)]
			seen[string(text)] = true
			return repeated
		})
	}
	return items
}

// withoutOverridden removes the environment variables that a later entry with the same name
// overrides. It keeps an overridden variable if a remaining value in between refers to it with
// $(NAME).
func withoutOverridden(variables []any) []any {
	// Walk backwards, and collect the variables to keep in variables[first:].
	overridden := map[string]bool{} // names that a later variable sets again
	first := len(variables)
	for _, variable := range slices.Backward(variables) {
		name := jsontree.StringAt(variable, "name")
		if overridden[name] {
			continue
		}
		first--
		variables[first] = variable
		overridden[name] = true

		// A reference needs the preceding definition of its name, so that definition must stay.
		_, references, _ := strings.Cut(jsontree.StringAt(variable, "value"), "$(")
		for reference := range strings.SplitSeq(references, "$(") {
			if referencedName, _, closed := strings.Cut(reference, ")"); closed {
				delete(overridden, referencedName)
			}
		}
	}
	return variables[first:]
}

// defaultBeforeOptional returns the name of an environment variable whose last entry has an optional
// source, and follows another entry. A container gets the earlier value while that source is
// missing, so withoutOverridden changes the meaning of such a list. The result is "" if there is none.
func defaultBeforeOptional(variables []any) string {
	for i, variable := range variables {
		if !hasOptionalSource(variable) {
			continue
		}

		name := jsontree.StringAt(variable, "name")
		hasName := func(other any) bool { return jsontree.StringAt(other, "name") == name }
		isDefault := func(other any) bool { return hasName(other) && !reflect.DeepEqual(other, variable) }
		if slices.ContainsFunc(variables[:i], isDefault) && !slices.ContainsFunc(variables[i+1:], hasName) {
			return name
		}
	}
	return ""
}

func hasOptionalSource(variable any) bool {
	sources, _ := jsontree.At(variable, "valueFrom").(jsontree.Object)
	for _, source := range sources {
		if jsontree.At(source, "optional") == true {
			return true
		}
	}
	return false
}

// mergeAliases merges the hostAliases that have the same IP address into the first of them.
func mergeAliases(aliases []any) []any {
	byAddress := map[string]jsontree.Object{}
	return slices.DeleteFunc(aliases, func(alias any) bool {
		address := jsontree.StringAt(alias, "ip")
		first := byAddress[address]
		if first == nil {
			byAddress[address], _ = alias.(jsontree.Object)
			return false
		}

		names, _ := first["hostnames"].([]any)
		extraNames, _ := jsontree.At(alias, "hostnames").([]any)
		first["hostnames"] = append(names, extraNames...)
		return true
	})
}
