// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/rejection"
)

// A conditionField is one field of a condition, such as its reason, in a status that is being
// written.
//
// This file repairs the fields that the server rejects. After an upgrade to a stricter CRD, a
// condition that was stored long ago may no longer be valid, and it would block every status write.
// patchStatus therefore finds the fields with rejectedFields, fixes them with repairRejected, and
// sends the status again.
type conditionField struct {
	condition jsontree.Object
	name      string
	stored    []jsontree.Object // the stored conditions of the same type, usually one
}

// rejectedFields returns the condition fields in newStatus that the server named as invalid in
// writeErr. It includes fields whose values differ from the stored ones, because the reconciler may
// set the old, invalid value again after a repair was stored.
func rejectedFields(obj client.Object, writeErr error, oldStatus, newStatus jsontree.Object) []conditionField {
	causes := rejection.FieldErrors(writeErr)
	if len(causes) == 0 {
		return nil
	}
	if _, err := statusFieldsOf(obj); err != nil {
		return nil // SaveStatus also takes other types of conditions, whose rules are unknown
	}

	var fields []conditionField
	for _, cause := range causes {
		field, found := conditionFieldAt(newStatus, cause.Field)
		if found {
			field.stored = conditionsOfType(oldStatus, field.conditionType())
			fields = append(fields, field)
		}
	}
	return fields
}

// dropRejectedRecord removes the condition with the record of the owner's data from newStatus if the
// CRD may have no room for it, because it limits the types or the number of conditions. It reports
// whether it did. The annotations still have the record.
func dropRejectedRecord(writeErr error, newStatus jsontree.Object) bool {
	conditions, _ := newStatus["conditions"].([]any)
	index := slices.IndexFunc(conditions, func(c any) bool { return jsontree.StringAt(c, "type") == names.HasData })
	concernsRecord := func(cause metav1.StatusCause) bool {
		field := strings.TrimPrefix(cause.Field, "status.")
		return field == "conditions" || strings.HasPrefix(field, "conditions["+strconv.Itoa(index)+"]")
	}
	if index < 0 || !slices.ContainsFunc(rejection.FieldErrors(writeErr), concernsRecord) {
		return false
	}

	newStatus["conditions"] = slices.Delete(conditions, index, index+1)
	return true
}

// conditionPath captures the index of a condition, and the name of its field. Older API servers,
// such as 1.29, leave "status." out of the path.
var conditionPath = regexp.MustCompile(`^(?:status\.)?conditions\[(\d+)]\.(\w+)$`)

// conditionFieldAt returns the field at a path such as "status.conditions[0].reason".
func conditionFieldAt(status jsontree.Object, path string) (field conditionField, found bool) {
	match := conditionPath.FindStringSubmatch(path)
	if match == nil {
		return conditionField{}, false
	}

	conditions, _ := status["conditions"].([]any)
	index, err := strconv.Atoi(match[1])
	if err != nil || index >= len(conditions) {
		return conditionField{}, false // a webhook has added the condition
	}

	condition, found := conditions[index].(jsontree.Object)
	return conditionField{condition: condition, name: match[2]}, found
}

func (f conditionField) conditionType() string { return jsontree.StringAt(f.condition, "type") }

func conditionsOfType(status jsontree.Object, conditionType string) []jsontree.Object {
	var matches []jsontree.Object
	items, _ := status["conditions"].([]any)
	for _, item := range items {
		if condition, ok := item.(jsontree.Object); ok && condition["type"] == conditionType {
			matches = append(matches, condition)
		}
	}
	return matches
}

// hasStoredValue reports whether the value being written is the one that is already stored.
func (f conditionField) hasStoredValue() bool {
	return slices.ContainsFunc(f.stored, func(stored jsontree.Object) bool {
		return reflect.DeepEqual(stored[f.name], f.condition[f.name])
	})
}

// transitionTime chooses a lastTransitionTime for a condition that lacks one: the stored time if
// the condition's status is unchanged, and otherwise the current time. Using a new time for every
// write would trigger an endless series of reconciles.
func (f conditionField) transitionTime() string {
	for _, stored := range f.stored {
		storedTime := jsontree.StringAt(stored, "lastTransitionTime")
		if storedTime != "" && stored["status"] == f.condition["status"] {
			return storedTime
		}
	}
	return time.Now().UTC().Format(time.RFC3339)
}

// repairRejected sets fields to values that the metav1.Condition schema allows, and reports whether
// it changed any. Two mistakes are left alone:
//   - An invalid type or status, because changing either would change the condition's meaning.
//   - A missing time on a new condition. That is a bug in the reconciler rather than the result of
//     an upgrade, and the error already explains it.
//
// Reasons and messages must be repaired exactly as in normalizeChanged, or SaveStatus and Status
// would keep overwriting each other's values.
func repairRejected(fields []conditionField) (changed bool) {
	for _, f := range fields {
		reason := jsontree.StringAt(f.condition, "reason")
		message := jsontree.StringAt(f.condition, "message")

		switch {
		case f.name == "lastTransitionTime" && f.condition[f.name] == nil && len(f.stored) > 0:
			f.condition[f.name] = f.transitionTime()
		case f.name == "reason" && reason == "" && f.hasStoredValue():
			f.condition[f.name] = "Unspecified"
		case f.name == "reason" && !isValidReason(reason):
			f.condition[f.name] = invalidReason
			f.condition["message"] = validMessage(quoteInvalidReason(message, reason))
		case f.name == "message" && len(message) > maxMessage:
			f.condition[f.name] = validMessage(message)
		default:
			continue
		}
		changed = true
	}
	return changed
}
