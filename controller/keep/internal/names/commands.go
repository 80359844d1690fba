// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package names

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// A Target is an object as kubectl selects it. Its methods build the commands with which the message
// of a condition ends if a person has to decide something.
type Target struct {
	Kind schema.GroupKind
	Key  types.NamespacedName
}

// Annotate returns the command that sets an annotation.
func (t Target) Annotate(key, value string) string {
	return fmt.Sprintf("kubectl annotate %s%s --overwrite %s=%s", t.name(), t.namespaceFlag(), key, value)
}

// GiveUp returns the command that sets GiveUpAnnotation. It differs from Annotate only in the order
// of the arguments, which stays as it is in stored messages.
func (t Target) GiveUp(value string) string {
	return fmt.Sprintf("kubectl annotate --overwrite%s %s %s=%s", t.namespaceFlag(), t.name(), GiveUpAnnotation, value)
}

// RemoveFinalizer returns the command that removes the finalizer at index. Its test makes the patch
// fail if the list has changed, rather than remove another finalizer.
func (t Target) RemoveFinalizer(index int, finalizer string) string {
	return fmt.Sprintf(`kubectl patch %s%s --type=json -p '[{"op":"test","path":%[3]q,"value":%[4]q},{"op":"remove","path":%[3]q}]'`,
		t.name(), t.namespaceFlag(), fmt.Sprint("/metadata/finalizers/", index), finalizer)
}

func (t Target) name() string { return strings.ToLower(t.Kind.String()) + " " + t.Key.Name }

func (t Target) namespaceFlag() string {
	if t.Key.Namespace == "" {
		return ""
	}
	return " -n " + t.Key.Namespace
}
