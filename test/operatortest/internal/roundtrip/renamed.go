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
)

// changedByOtherDefaults returns a line for each value that is lost to a default in the other
// version, whatever its field is called there. For example, retain: true may become wipe: false,
// which Go omits.
func (t trip) changedByOtherDefaults(ctx context.Context, filled *unstructured.Unstructured) ([]string, error) {
	if !t.other.Storage && !t.other.Served {
		return nil, nil // its defaults reach no new object
	}

	lines, err := t.lostToDefaults(ctx, filled, "")
	if ignoreRejection(err) != nil {
		return nil, err
	}

	variants := t.renamedVariants(filled)
	if len(lines) == 0 {
		// The check above applied only some defaults. A true must survive all of them.
		for _, path := range t.renamedTrues(filled) {
			variants[path] = append(variants[path], filled)
		}
	}

	for _, path := range slices.Sorted(maps.Keys(variants)) {
		for _, variant := range variants[path] {
			changed, err := t.lostToDefaults(ctx, variant, path)
			if ignoreRejection(err) != nil {
				return nil, err
			}
			lines = append(lines, changed...)
		}
	}
	return lines, nil
}

// renamedTrues returns the paths that the other version lacks, and at which filled has a true that
// is plainly valid.
func (t trip) renamedTrues(filled *unstructured.Unstructured) (paths []string) {
	otherFields := declaredFields(t.other)

	for path, fields := range presentFields(filled, t.own) {
		if f := fields[0]; f.object[f.name] == true && !f.dependsOnOthers() && otherFields[path] == nil {
			paths = append(paths, path)
		}
	}
	return paths
}

// renamedVariants maps each path that the other version lacks to a list with one copy of filled.
// In the copy, a Boolean at that path is negated, and a number is 0.
func (t trip) renamedVariants(filled *unstructured.Unstructured) map[string][]*unstructured.Unstructured {
	variants := map[string][]*unstructured.Unstructured{}
	otherFields := declaredFields(t.other)

	for path, fields := range presentFields(filled, t.own) {
		value, ok := fields[0].otherValue()
		if !ok || otherFields[path] != nil {
			continue
		}
		if isZero(value) && fields[0].defaultCanReplaceZero() {
			continue // pathsToTry has it
		}

		variant := filled.DeepCopy()
		for _, f := range presentFields(variant, t.own)[path] {
			f.object[f.name] = value
		}
		variants[path] = append(variants[path], variant)
	}
	return variants
}

// otherValue returns the negation of a Boolean, or 0 for a number. ok reports whether that value is
// new and plainly valid.
func (f field) otherValue() (value any, ok bool) {
	if len(f.schema.Enum) > 0 || f.mayForbidZero() || f.dependsOnOthers() {
		return nil, false
	}
	if current, isBool := f.object[f.name].(bool); isBool {
		return !current, true
	}
	return f.zero(), f.schema.Minimum != nil && *f.schema.Minimum == 0 && !isZero(f.object[f.name])
}

// lostToDefaults returns a line for each value of sent that survives the trip only without the
// other version's defaults. If path is not empty, it looks only at that field.
func (t trip) lostToDefaults(ctx context.Context, sent *unstructured.Unstructured, path string) ([]string, error) {
	there, plain, err := t.withoutDefaults(ctx, sent)
	if err != nil {
		return nil, err
	}
	defaulted := setDefaults(there, t.other, path == "")
	if len(defaulted) == 0 || len(t.lostAt(sent, plain, path)) > 0 {
		return nil, nil
	}

	got, err := convertThrough(ctx, t.convert, there, t.own)
	if err != nil {
		return nil, err
	}
	lines := t.lostAt(sent, got, path)
	for i := range lines {
		lines[i] += fmt.Sprintf(" (%s has a default for %s)", t.other.Name, strings.Join(defaulted, ", "))
	}
	return lines, nil
}

// lostAt is like [Lost]. If path is not empty, it looks only at that Boolean or number, and accepts
// that false or 0 is omitted.
func (t trip) lostAt(sent, got *unstructured.Unstructured, path string) []string {
	if path == "" {
		return Lost(sent.Object, got.Object)
	}

	sentFields, gotFields := presentFields(sent, t.own)[path], presentFields(got, t.own)[path]
	isSet := func(f field) bool { return !isZero(f.object[f.name]) }
	if isSet(sentFields[0]) {
		if !slices.ContainsFunc(gotFields, isSet) {
			return []string{path + " changed from true to false"}
		}
	} else if value := replacement(gotFields, len(sentFields)); value != nil {
		return []string{fmt.Sprintf("%s changed from %v to %v", path, sentFields[0].zero(), value)}
	}
	return nil
}

// defaultCanLoseValue reports whether the default may take the place of false or 0, also in a struct.
// Other defaults may rightly complete a value, such as an image's tag.
func (f field) defaultCanLoseValue() bool {
	if f.schema.Default == nil {
		return false
	}
	fields, isStruct := decode(*f.schema.Default).(map[string]any)
	turnsOn := slices.Contains(slices.Collect(maps.Values(fields)), any(true))
	return isStruct && len(fields) == 0 || turnsOn || f.defaultCanReplaceZero()
}

// setDefaults fills in the defaults of a version, and returns the sorted paths that got one. It
// leaves out those that replace a forbidden false or 0, and with onlyLossy also the harmless ones.
func setDefaults(object *unstructured.Unstructured, version Version, onlyLossy bool) []string {
	paths := map[string]bool{}
	eachField(object.Object, version.Schema.OpenAPIV3Schema, "", func(f field) {
		if f.zero() != nil && f.mayForbidZero() || onlyLossy && !f.defaultCanLoseValue() {
			return
		}

		wasAbsent := f.object[f.name] == nil
		f.setDefault()
		if wasAbsent && f.object[f.name] != nil {
			paths[f.path] = true
		}
	})
	return slices.Sorted(maps.Keys(paths))
}
