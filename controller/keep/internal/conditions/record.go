// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conditions

import (
	"maps"
	"slices"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
)

// The condition HasData holds the record of an owner's data. Some CRDs have no room for it, so a
// status may have to be compared or written without it. In this file, status is decoded JSON.

// HasRecord reports whether status has the condition HasData.
func HasRecord(status jsontree.Object) bool {
	conditions, _ := status["conditions"].([]any)
	return slices.ContainsFunc(conditions, isRecord)
}

// WithoutRecord returns status without the condition HasData. It does not modify status.
func WithoutRecord(status jsontree.Object) jsontree.Object {
	if !HasRecord(status) {
		return status
	}
	conditions, _ := status["conditions"].([]any)
	status = maps.Clone(status)
	status["conditions"] = slices.DeleteFunc(slices.Clone(conditions), isRecord)
	return status
}

func isRecord(condition any) bool { return jsontree.StringAt(condition, "type") == names.HasData }
