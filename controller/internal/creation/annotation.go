// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package creation

import "strings"

// AnnotationPrefix is stored in objects, and must never change.
const AnnotationPrefix = "external.wherry.dev/"

// Annotation returns the key of the annotation that an object gets once the resource of a condition has
// been found. Unlike the condition, it survives a restore from a backup.
func Annotation(condition string) string {
	if prefix, name, hasPrefix := strings.Cut(condition, "/"); hasPrefix {
		return prefix + "." + AnnotationPrefix + name
	}
	return AnnotationPrefix + condition
}
