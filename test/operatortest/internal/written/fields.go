// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package written

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/test/internal/jsontree"
)

// A Key identifies an object by kind and name, so it stays the same if the object is recreated.
type Key struct {
	schema.GroupVersionKind
	types.NamespacedName
}

// String returns the kind and the name, such as "Secret default/token" or "Namespace default".
func (k Key) String() string {
	if k.Namespace == "" {
		return k.Kind + " " + k.Name
	}
	return k.Kind + " " + k.Namespace + "/" + k.Name
}

// A Change describes how a [Field] changed.
type Change int

const (
	// ValueChanged means that one field of an existing object was added, modified or removed.
	ValueChanged Change = iota

	// ObjectCreated means that the whole object is new: the operator either wrote it for the first
	// time or replaced an object of the same name.
	ObjectCreated
)

// A Field is the part of an object that a write changed. It omits the value, because Fields appear
// in test output and the object may be a Secret.
type Field struct {
	Key
	Change Change

	// Path is the field's place in the object, such as ".spec.ports[0].name". It is set only if
	// Change is ValueChanged.
	Path string
}

// String describes f for the user, as in "Service default/web: spec.ports[0].name".
func (f Field) String() string {
	if f.Change == ObjectCreated {
		return f.Key.String() + ": created anew"
	}
	return f.Key.String() + ": " + strings.TrimPrefix(f.Path, ".")
}

// Exception returns the CheckRestart argument that allows f to change. For a new object, this is
// the kind, such as "Job". For a value, it is the kind followed by the path without list indexes,
// such as "Service.spec.ports.name".
func (f Field) Exception() string {
	if f.Change == ObjectCreated {
		return f.Kind
	}
	return f.Kind + jsontree.WithoutIndexes(f.Path)
}

// IsWithin reports whether exception names f, or something that contains f. For example, the field
// data.token of a Secret is within "Secret.data.token", "Secret.data" and "Secret".
func (f Field) IsWithin(exception string) bool {
	exact := f.Exception()
	return exact == exception || strings.HasPrefix(exact, exception+".")
}

// maxLines limits the output of Describe, because reordering a list changes every field of its
// items, and hundreds of lines would bury the advice that follows.
const maxLines = 4

// Describe formats fields for an error message, sorted and with one indented line each. If there
// are too many, the last line says how many were omitted.
func Describe(fields []Field) string {
	var lines []string
	for _, field := range fields {
		lines = append(lines, field.String())
	}
	slices.Sort(lines)

	if len(lines) > maxLines {
		shown := maxLines - 1 // the count takes the last line
		omitted := len(lines) - shown
		lines = append(lines[:shown], fmt.Sprintf("and %d more", omitted))
	}
	return "\t" + strings.Join(lines, "\n\t")
}
