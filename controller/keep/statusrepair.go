// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"reflect"
	"regexp"
	"slices"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/rejection"
)

// A conditionField is one field of a condition in a status that is being written.
type conditionField struct {
	condition jsontree.Object
	name      string
}

// rejectedStoredFields returns the fields of conditions in newStatus that writeErr rejects although
// they have their stored values. That happens after the CRD has become stricter.
//
// A field that the operator has changed is left out. Suppose that the operator builds a condition
// without a time in each reconcile. Each repair would store a new time, and start another
// reconcile.
func rejectedStoredFields(obj client.Object, writeErr error, oldStatus, newStatus jsontree.Object) []conditionField {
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
		if found && field.hasSameValueIn(oldStatus) {
			fields = append(fields, field)
		}
	}
	return fields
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

// hasSameValueIn reports whether status has a condition of the same type with the same value in
// this field.
func (f conditionField) hasSameValueIn(status jsontree.Object) bool {
	conditions, _ := status["conditions"].([]any)
	return slices.ContainsFunc(conditions, func(other any) bool {
		hasSameType := jsontree.StringAt(other, "type") == f.conditionType()
		return hasSameType && reflect.DeepEqual(jsontree.At(other, f.name), f.condition[f.name])
	})
}

// repairFields gives the fields values that the schema of metav1.Condition allows, and reports
// whether it has changed any. It never changes the type or the status of a condition, because that
// would change what the condition says.
func repairFields(fields []conditionField) (changed bool) {
	for _, f := range fields {
		reason := jsontree.StringAt(f.condition, "reason")
		message := jsontree.StringAt(f.condition, "message")

		switch {
		case f.name == "lastTransitionTime" && f.condition[f.name] == nil:
			f.condition[f.name] = metav1.Now().ToUnstructured()
		case f.name == "reason" && reason == "":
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
