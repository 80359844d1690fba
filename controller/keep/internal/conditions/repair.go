// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conditions

import (
	"fmt"
	"maps"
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

// A Field is one field of a condition, such as its reason, in a status that is being
// written.
//
// This file repairs the fields that the server rejects. After an upgrade to a stricter CRD, a
// condition that was stored long ago may no longer be valid, and it would block every status write.
// Package status therefore finds the fields with RejectedFields, fixes them with RepairRejected, and
// sends the status again.
type Field struct {
	condition jsontree.Object
	name      string
	stored    []jsontree.Object // the stored conditions of the same type, usually one
}

// RejectedFields returns the condition fields in newStatus that the server named as invalid in
// writeErr. It includes fields whose values differ from the stored ones, because the reconciler may
// set the old, invalid value again after a repair was stored.
func RejectedFields(obj client.Object, writeErr error, oldStatus, newStatus jsontree.Object) []Field {
	causes := rejection.FieldErrors(writeErr)
	if len(causes) == 0 {
		return nil
	}
	if _, err := FieldsOf(obj); err != nil {
		return nil // SaveStatus also takes other types of conditions, whose rules are unknown
	}

	var fields []Field
	for _, cause := range causes {
		field, found := conditionFieldAt(newStatus, cause.Field)
		if found {
			field.stored = conditionsOfType(oldStatus, field.ConditionType())
			fields = append(fields, field)
		}
	}
	return fields
}

// DropRejectedRecord removes the condition with the record of the owner's data from newStatus if the
// CRD may have no room for it, because it limits the types or the number of conditions. It reports
// whether it did. The annotations still have the record.
func DropRejectedRecord(writeErr error, newStatus jsontree.Object) bool {
	conditions, _ := newStatus["conditions"].([]any)
	index := slices.IndexFunc(conditions, isRecord)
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
func conditionFieldAt(status jsontree.Object, path string) (field Field, found bool) {
	match := conditionPath.FindStringSubmatch(path)
	if match == nil {
		return Field{}, false
	}

	conditions, _ := status["conditions"].([]any)
	index, err := strconv.Atoi(match[1])
	if err != nil || index >= len(conditions) {
		return Field{}, false // a webhook has added the condition
	}

	condition, found := conditions[index].(jsontree.Object)
	return Field{condition: condition, name: match[2]}, found
}

// ConditionType returns the type of the condition that has the field.
func (f Field) ConditionType() string { return jsontree.StringAt(f.condition, "type") }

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

// HasStoredValue reports whether the value being written is the one that is already stored.
func (f Field) HasStoredValue() bool {
	return slices.ContainsFunc(f.stored, func(stored jsontree.Object) bool {
		return reflect.DeepEqual(stored[f.name], f.condition[f.name])
	})
}

// transitionTime chooses a lastTransitionTime for a condition that lacks one: the stored time if
// the condition's status is unchanged, and otherwise the current time. Using a new time for every
// write would trigger an endless series of reconciles.
func (f Field) transitionTime() string {
	for _, stored := range f.stored {
		storedTime := jsontree.StringAt(stored, "lastTransitionTime")
		if storedTime != "" && stored["status"] == f.condition["status"] {
			return storedTime
		}
	}
	return time.Now().UTC().Format(time.RFC3339)
}

// RepairRejected sets fields to values that the metav1.Condition schema allows, and reports whether
// it changed any. Two mistakes are left alone:
//   - An invalid type or status, because changing either would change the condition's meaning.
//   - A missing time on a new condition. That is a bug in the reconciler rather than the result of
//     an upgrade, and the error already explains it.
//
// Reasons and messages must be repaired exactly as in NormalizeChanged, or SaveStatus and Status
// would keep overwriting each other's values.
func RepairRejected(fields []Field) (changed bool) {
	for _, f := range fields {
		reason := jsontree.StringAt(f.condition, "reason")
		message := jsontree.StringAt(f.condition, "message")

		switch {
		case f.name == "lastTransitionTime" && f.condition[f.name] == nil && len(f.stored) > 0:
			f.condition[f.name] = f.transitionTime()
		case f.name == "reason" && reason == "" && f.HasStoredValue():
			f.condition[f.name] = names.ReasonUnspecified
		case f.name == "reason" && !isValidReason(reason):
			f.condition[f.name] = names.ReasonInvalid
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

// DroppedField recursively compares the JSON value that was sent with the one that the server
// returned as stored. It returns the path of the first value that went missing, or "" if none did.
// path is the location of sent itself, such as "status".
//
// Admission may legitimately modify the status, so a different non-zero value, or a list of a
// different length, does not count as dropped.
func DroppedField(path string, sent, stored any) string {
	if list, ok := sent.([]any); ok && len(list) == 0 {
		return "" // protobuf turns an empty list into null
	}

	// For an object with fields, check the individual fields below instead, because they may all be
	// nulls that the server is supposed to remove.
	fields, _ := sent.(jsontree.Object)
	if isDropped(sent, stored) && len(fields) == 0 {
		return path
	}

	switch sent := sent.(type) {
	case jsontree.Object:
		for _, name := range slices.Sorted(maps.Keys(sent)) {
			if dropped := DroppedField(path+"."+name, sent[name], jsontree.At(stored, name)); dropped != "" {
				return dropped
			}
		}
	case []any:
		items, _ := stored.([]any)
		if len(items) != len(sent) {
			return ""
		}
		for i := range sent {
			if dropped := DroppedField(fmt.Sprintf("%s[%d]", path, i), sent[i], items[i]); dropped != "" {
				return dropped
			}
		}
	}
	return ""
}

// isDropped reports whether the server discarded the value sent. A discarded value comes back as
// nil, or as the zero value if its Go field lacks omitempty.
func isDropped(sent, stored any) bool {
	if stored == nil {
		return sent != nil
	}
	return !isZero(sent) && isZero(stored)
}

func isZero(value any) bool { return value == nil || reflect.ValueOf(value).IsZero() }
