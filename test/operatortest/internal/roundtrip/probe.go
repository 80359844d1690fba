// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/test/operatortest/internal/invent"
)

// A probe tests whether the CRD defaults of another API version overwrite a value. The object is
// converted to that version and back twice, once without the defaults and once with them. If a
// value survives only the first time, a default is to blame.
type probe struct {
	// sent is the object to convert, in its own version.
	sent *unstructured.Unstructured

	// appliesDefault selects the fields of the other version whose defaults are applied.
	appliesDefault func(field) bool

	// findLosses returns a line for each value of sent that is missing or changed in got.
	findLosses func(got *unstructured.Unstructured) []string
}

// lostToDefaults runs a probe. It returns a line for each value that survives the trip only without
// the other version's defaults, such as "retain is lost (v2 has a default for wipe)".
//
// If the conversion rejects the object, lostToDefaults returns neither lines nor an error. The
// object holds generated values that may well be invalid, and a rejection loses no data.
func (t trip) lostToDefaults(ctx context.Context, p probe) ([]string, error) {
	inOtherVersion, gotWithoutDefaults, err := t.withoutDefaults(ctx, p.sent)
	if err != nil {
		return nil, ignoreRejection(err)
	}
	if len(p.findLosses(gotWithoutDefaults)) > 0 {
		return nil, nil // the conversion itself loses the value, so no default is to blame
	}

	defaultedPaths := setDefaults(inOtherVersion, t.other, p.appliesDefault)
	if len(defaultedPaths) == 0 {
		return nil, nil
	}
	gotWithDefaults, err := convertThrough(ctx, t.convert, inOtherVersion, t.own)
	if err != nil {
		return nil, ignoreRejection(err)
	}

	// We cannot tell which default caused a loss, so each line names all of them.
	cause := fmt.Sprintf("%s has a default for %s", t.other.Name, strings.Join(defaultedPaths, ", "))
	var lines []string
	for _, loss := range p.findLosses(gotWithDefaults) {
		lines = append(lines, fmt.Sprintf("%s (%s)", loss, cause))
	}
	return lines, nil
}

// setDefaults applies the defaults of the selected fields that are absent from object, as the API
// server does. It returns the sorted paths of the fields that it set.
func setDefaults(object *unstructured.Unstructured, version Version, selected func(field) bool) []string {
	defaulted := map[string]bool{}
	eachField(object.Object, version.Schema.OpenAPIV3Schema, "", func(f field) {
		if f.value() != nil || !selected(f) {
			return
		}

		// Skip a field whose schema may forbid 0, as with a minimum of 1. This version could not store a
		// 0 anyway, so the usual fix of making the field a pointer would not help.
		if f.isBooleanOrNumber() && f.mayForbidZero() {
			return
		}

		f.setDefault()
		if f.value() != nil {
			defaulted[f.path] = true
		}
	})
	return slices.Sorted(maps.Keys(defaulted))
}

// defaultCanHideZero reports whether the field's default may replace a false or 0 that Go omitted.
// Unlike defaultCanReplaceZero, it also considers the default of a struct, since omitzero omits a
// whole struct whose fields are all zero.
func (f field) defaultCanHideZero() bool {
	if f.schema.Default == nil {
		return false
	}

	structDefault, isStruct := invent.Decode(f.schema.Default).(map[string]any)
	if !isStruct {
		return f.defaultCanReplaceZero()
	}

	// The default {} makes the API server fill in the defaults of the struct's own fields.
	if len(structDefault) == 0 {
		return true
	}

	// A default such as {wipe: true} replaces {wipe: false}.
	for _, value := range structDefault {
		if value == true {
			return true
		}
	}
	return false
}
