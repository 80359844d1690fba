// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package finalizers

import (
	"encoding/json"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// The annotations are stored data. One that is missing or cannot be read says nothing.
const (
	GroupsKey = "wherry.dev/finalizers"
	UsesKey   = "wherry.dev/uses"
)

// Group is the finalizers of one reconciler.
type Group []string

// Use says which object the clean-up of a finalizer uses.
type Use struct {
	Finalizer string `json:"finalizer"`
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// Replaces reports whether a finalizer can have only one of the two uses.
func (u Use) Replaces(other Use) bool {
	return u.Finalizer == other.Finalizer && u.Kind == other.Kind && u.Namespace == other.Namespace
}

// Uses returns those that are recorded in obj.
func Uses(obj metav1.Object) []Use { return read[Use](obj, UsesKey) }

// Groups returns those that are recorded in obj.
func Groups(obj metav1.Object) []Group { return read[Group](obj, GroupsKey) }

func read[T Use | Group](obj metav1.Object, key string) (items []T) {
	if json.Unmarshal([]byte(obj.GetAnnotations()[key]), &items) != nil {
		return nil
	}
	return items
}

// Write sets an annotation of obj.
func Write[T Use | Group](obj metav1.Object, key string, items []T) {
	text, _ := json.Marshal(items) // strings cannot fail
	annotations := obj.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[key] = string(text)
	obj.SetAnnotations(annotations)
}

// Join returns the groups in which all called finalizers are together, or nil if there is nothing to record.
func Join(groups []Group, called Group) (joined []Group) {
	merged := slices.Clone(called)
	for _, group := range groups {
		switch missing := group.without(called); {
		case len(called.without(group)) == 0:
			return nil
		case len(missing) < len(group):
			merged = append(merged, missing...)
		default:
			joined = append(joined, group)
		}
	}
	if len(called) < 2 {
		return nil
	}
	return append(joined, merged)
}

func (g Group) without(other Group) Group {
	return slices.DeleteFunc(slices.Clone(g), func(name string) bool { return slices.Contains(other, name) })
}

// Awaited returns the finalizers of obj that are in one group with name, and whose calls have not come yet.
func Awaited(obj metav1.Object, name string, called Group) Group {
	for _, group := range Groups(obj) {
		if slices.Contains(group, name) {
			gone := group.without(obj.GetFinalizers())
			return group.without(gone).without(called)
		}
	}
	return nil
}
