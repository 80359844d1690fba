// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package normalize

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/kinds"
)

// Object prepares content, an object as decoded JSON, for being applied on every reconcile. Some
// things that work in a single Create cause trouble in a repeated server-side apply, such as
// duplicate list items or a Job's TTL, so it rewrites or removes them. It changes only built-in
// kinds.
//
// lostDefault names an environment variable whose default it had to remove, if there is one.
func Object(kind schema.GroupKind, content jsontree.Object) (lostDefault string, err error) {
	if !kinds.IsBuiltIn(kind) {
		return "", nil
	}

	lostDefault = normalizeFields(content)
	if rules, _ := content["rules"].([]any); len(rules) == 0 && content["aggregationRule"] != nil {
		delete(content, "rules") // Kubernetes fills in the rules of an aggregated ClusterRole
	}

	switch kind {
	case kinds.Job:
		// Drop the TTL. A finished Job is the only record that it has run, so if the TTL deleted it, the
		// next apply would run it again.
		unstructured.RemoveNestedField(content, "spec", kinds.JobTTL)
	case kinds.Secret:
		err = moveStringData(content)
	}
	return lostDefault, err
}

// filledFields lists fields that the server or a controller fills in, and that applying "" would
// clear every time.
var filledFields = []string{"protocol", "volumeName", "caBundle"}

// normalizeFields makes the changes that depend only on the name of a field, at any depth.
func normalizeFields(object jsontree.Object) (lostDefault string) {
	for name, value := range object {
		switch value := value.(type) {
		case string:
			if value == "" && slices.Contains(filledFields, name) {
				delete(object, name)
			}
		case jsontree.Object:
			if !slices.Contains(kinds.MapFields, name) && name != "selector" { // a Service's selector is a map
				lostDefault = cmp.Or(lostDefault, normalizeFields(value))
			}
		case []any:
			for _, item := range value {
				inner, _ := item.(jsontree.Object)
				lostDefault = cmp.Or(lostDefault, normalizeFields(inner))
			}
			if name == "env" {
				lostDefault = cmp.Or(lostDefault, defaultBeforeOptional(value))
			}
			object[name] = withoutDuplicates(name, value)
		}
	}

	// The server keeps a pod spec's serviceAccountName and the deprecated serviceAccount in sync, so
	// the account can never be unset unless the apply owns both fields.
	if account := object["serviceAccountName"]; account != nil && object["containers"] != nil {
		object["serviceAccount"] = account
	}
	return lostDefault
}

// moveStringData encodes a Secret's stringData into its data, as the server would. If we applied
// stringData, we would not own the resulting keys in data, so a key that the operator stops setting
// would never be removed.
func moveStringData(secret jsontree.Object) error {
	texts, _ := secret["stringData"].(jsontree.Object)
	for key, value := range texts {
		text, ok := value.(string)
		if !ok {
			return fmt.Errorf("the value of %q in stringData is not a string", key)
		}
		err := unstructured.SetNestedField(secret, base64.StdEncoding.EncodeToString([]byte(text)), "data", key)
		if err != nil {
			return err
		}
	}

	if texts != nil {
		delete(secret, "stringData")
	}
	return nil
}

// isEmpty reports whether value is an empty list or map, which the server does not store in a
// built-in kind. Maps are recognised by the field's name, because JSON cannot tell them from
// structs, and an empty struct such as "emptyDir: {}" has a meaning.
func isEmpty(name string, value any) bool {
	switch value := value.(type) {
	case []any:
		return len(value) == 0
	case jsontree.Object:
		return len(value) == 0 && slices.Contains(kinds.MapFields, name)
	}
	return false
}

// HasEmpties reports whether node contains an empty list or map that DropEmpties might remove.
func HasEmpties(node any) bool {
	if items, isList := node.([]any); isList {
		return slices.ContainsFunc(items, HasEmpties)
	}

	object, _ := node.(jsontree.Object)
	for name, value := range object {
		if isEmpty(name, value) || HasEmpties(value) {
			return true
		}
	}
	return false
}

// DropEmpties removes each empty list or map from desired that has no counterpart in stored,
// because the server may otherwise count every apply of the empty value as a change.
//
// If stored does have a value, the empty one is kept in order to clear it. For example, "ingress:
// []" must remove the rules that somebody has added to a NetworkPolicy.
func DropEmpties(desired, stored any) {
	switch desired := desired.(type) {
	case jsontree.Object:
		for name, value := range desired {
			if isEmpty(name, value) && jsontree.At(stored, name) == nil {
				delete(desired, name)
			}
			DropEmpties(value, jsontree.At(stored, name))
		}
	case []any:
		storedByName := itemsByName(stored)
		for _, item := range desired {
			DropEmpties(item, storedByName[jsontree.StringAt(item, "name")])
		}
	}
}

// itemsByName indexes the items of list by name, keeping the first of any duplicates. Unnamed items
// are omitted, because an apply replaces a list of them as a whole.
func itemsByName(list any) jsontree.Object {
	items, _ := list.([]any)
	byName := jsontree.Object{}
	for _, item := range slices.Backward(items) {
		byName[jsontree.StringAt(item, "name")] = item
	}
	delete(byName, "")
	return byName
}
