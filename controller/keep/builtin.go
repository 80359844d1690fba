// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"encoding/base64"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

var (
	secretKind      = schema.GroupKind{Kind: "Secret"}
	claimKind       = schema.GroupKind{Kind: "PersistentVolumeClaim"}
	statefulSetKind = schema.GroupKind{Group: "apps", Kind: "StatefulSet"}
	jobKind         = schema.GroupKind{Group: "batch", Kind: "Job"}
	budgetKind      = schema.GroupKind{Group: "policy", Kind: "PodDisruptionBudget"}
	crdKind         = schema.GroupKind{Group: "apiextensions.k8s.io", Kind: "CustomResourceDefinition"}
)

// builtInGroups are groups of Kubernetes whose objects have no free-form parts. The suffix k8s.io would also match custom resources.
var builtInGroups = []string{
	"", "apps", "batch", "autoscaling", "policy", "networking.k8s.io", "rbac.authorization.k8s.io", "admissionregistration.k8s.io",
	"storage.k8s.io", "scheduling.k8s.io", "discovery.k8s.io", "node.k8s.io", "flowcontrol.apiserver.k8s.io",
}

func isBuiltIn(kind schema.GroupKind) bool { return slices.Contains(builtInGroups, kind.Group) }

// holdsData reports whether deleting an object of a kind can destroy stored data, whatever the object is for.
func holdsData(kind schema.GroupKind) bool {
	return slices.Contains([]schema.GroupKind{claimKind, {Kind: "PersistentVolume"}, {Kind: "Namespace"}, crdKind}, kind)
}

// adaptBuiltIn changes what is fine in one Create, but not in an apply that is repeated.
func adaptBuiltIn(kind schema.GroupKind, content tree) error {
	if !isBuiltIn(kind) {
		return nil
	}
	tidy(content)
	switch kind {
	case jobKind:
		// The finished Job is the only record that it has run. Without it, the next apply would run it again.
		unstructured.RemoveNestedField(content, "spec", "ttlSecondsAfterFinished")
	case secretKind:
		return moveStringData(content)
	}
	return nil
}

// tidy removes, at any depth, the empty values that the server does not store, and the repeated items that an apply refuses.
func tidy(object tree) {
	for name, value := range object {
		if isNotStored(name, value) {
			delete(object, name)
			continue
		}
		switch value := value.(type) {
		case tree:
			tidy(value)
		case []any:
			for _, item := range value {
				inner, _ := item.(tree)
				tidy(inner)
			}
			object[name] = withoutRepeats(name, value)
		}
	}
}

// mapFields are the common fields that are maps. JSON cannot tell them from structs, where "emptyDir: {}" means something.
var mapFields = []string{"labels", "annotations", "matchLabels", "nodeSelector", "limits", "requests", "data", "binaryData"}

// isNotStored reports whether the server drops a value. It may count each apply of such a value as a change.
func isNotStored(name string, value any) bool {
	switch value := value.(type) {
	case []any:
		return len(value) == 0
	case tree:
		return len(value) == 0 && slices.Contains(mapFields, name)
	case string:
		return value == "" && name == "caBundle"
	}
	return false
}

// withoutRepeats returns a list without the items that have no effect because of another item.
func withoutRepeats(name string, items []any) []any {
	if len(items) < 2 || !slices.Contains([]string{"env", "imagePullSecrets", "hostAliases", "ports"}, name) {
		return items
	}
	kept := make([]any, 0, len(items))
	for i, item := range items {
		var needless bool
		if name == "env" {
			needless = isOverridden(textAt(item, "name"), items[i+1:])
		} else {
			needless = slices.ContainsFunc(kept, func(earlier any) bool { return reflect.DeepEqual(earlier, item) })
		}
		if !needless {
			kept = append(kept, item)
		}
	}
	return kept
}

// isOverridden reports whether a variable is set again before any value refers to it.
func isOverridden(name string, later []any) bool {
	for _, variable := range later {
		if strings.Contains(textAt(variable, "value"), "$("+name+")") {
			return false
		}
		if textAt(variable, "name") == name {
			return true
		}
	}
	return false
}

// moveStringData does with a Secret's stringData what the server would do. Applied as it is, the field would own nothing
// in data, so a dropped key would stay.
func moveStringData(secret tree) error {
	texts, _ := secret["stringData"].(tree)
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
