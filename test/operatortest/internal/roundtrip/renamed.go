// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// changedByOtherDefaults returns a line for each value that a default of the other version
// overwrites, even if the field has a different name there.
//
// For example, a conversion turns retain: true into wipe: false. Go omits the false, so the API
// server applies wipe's default of true, and the object comes back without retain.
//
// The schemas do not show that retain and wipe belong together, so this function finds out by
// experiment. Each experiment, called a probe, converts an object with and without the defaults,
// and reports the values that survive only without them.
func (t trip) changedByOtherDefaults(ctx context.Context, filled *unstructured.Unstructured) ([]string, error) {
	if !t.other.Storage && !t.other.Served {
		return nil, nil // no object is written in that version, so its defaults are never applied
	}

	// First look at all values of filled at once.
	lines, err := t.lostToDefaults(ctx, wholeObjectProbe(filled))
	if err != nil {
		return nil, err
	}
	filledIsIntact := len(lines) == 0

	// Then try the renamed Booleans and numbers one at a time.
	renamed := t.renamedFields(filled)
	for _, path := range slices.Sorted(maps.Keys(renamed)) {
		f := renamed[path]

		var probes []probe
		if value, ok := f.otherValueToTry(); ok {
			variant := filled.DeepCopy()
			setAll(presentFields(variant, t.own)[path], value)
			probes = append(probes, t.fieldProbe(variant, path))
		}

		// The whole-object probe skips some defaults that can still overwrite a true value. For example,
		// "paused: true" may become "replicas: 0", which is then defaulted to 1. Check for this only if
		// that probe found nothing, or the same loss would often be reported twice.
		if filledIsIntact && f.value() == true && !f.dependsOnOthers() {
			probes = append(probes, t.fieldProbe(filled, path))
		}

		for _, p := range probes {
			lost, err := t.lostToDefaults(ctx, p)
			if err != nil {
				return nil, err
			}
			lines = append(lines, lost...)
		}
	}
	return lines, nil
}

// renamedFields returns the Booleans and numbers of filled that the other version lacks at the same
// path, and so presumably stores under another name. For a path into a list or a map, it returns
// the field of the first item.
func (t trip) renamedFields(filled *unstructured.Unstructured) map[string]field {
	otherFields := declaredFields(t.other)

	renamed := map[string]field{}
	for path, fields := range presentFields(filled, t.own) {
		if _, inBoth := otherFields[path]; !inBoth {
			renamed[path] = fields[0]
		}
	}
	return renamed
}

// otherValueToTry returns a value to test besides the field's current one: the negation of a
// Boolean, or 0 for a number. ok is false if that value may be invalid or is already tested
// elsewhere.
func (f field) otherValueToTry() (value any, ok bool) {
	// A conversion need not preserve a value that no user can write.
	if len(f.schema.Enum) > 0 || f.mayForbidZero() || f.dependsOnOthers() {
		return nil, false
	}

	current, isBoolean := f.value().(bool)
	hasMinimumOfZero := f.schema.Minimum != nil && *f.schema.Minimum == 0
	switch {
	case isBoolean:
		value = !current
	case hasMinimumOfZero && !isZero(f.value()):
		value = f.zero()
	default:
		return nil, false // the number is 0 already, or 0 has no meaning for it, as for a port
	}

	// If the field has a default of its own, ChangedZeros tries false or 0 in a later step.
	if isZero(value) && f.defaultCanReplaceZero() {
		return nil, false
	}
	return value, true
}

// wholeObjectProbe returns a probe that reports any value of sent that is lost or changed.
//
// It applies only the defaults that can replace false or 0, because others may legitimately change
// a value. For example, if the other version has a tag field with a default, the image "nginx"
// comes back as "nginx:latest".
func wholeObjectProbe(sent *unstructured.Unstructured) probe {
	return probe{
		sent:           sent,
		appliesDefault: field.defaultCanHideZero,
		findLosses: func(got *unstructured.Unstructured) []string {
			return Lost(sent.Object, got.Object)
		},
	}
}

// fieldProbe returns a probe for just the Boolean or number at path, which must be true, false or 0
// in sent. Unlike wholeObjectProbe, it applies all defaults, because it ignores their effect on
// other fields.
func (t trip) fieldProbe(sent *unstructured.Unstructured, path string) probe {
	sentFields := presentFields(sent, t.own)[path]
	return probe{
		sent:           sent,
		appliesDefault: func(field) bool { return true },
		findLosses: func(got *unstructured.Unstructured) []string {
			return describeChange(sentFields, presentFields(got, t.own)[path])
		},
	}
}

// describeChange compares the fields at one path before and after a trip, and returns one line if
// their meaning changed. A false or 0 that comes back omitted does not count as a change.
func describeChange(sent, got []field) []string {
	first := sent[0]

	if isZero(first.value()) {
		newValue := replacement(got, len(sent))
		if newValue == nil {
			return nil
		}
		return []string{fmt.Sprintf("%s changed from %v to %v", first.path, first.zero(), newValue)}
	}

	// A true was sent.
	for _, f := range got {
		if !isZero(f.value()) {
			return nil
		}
	}
	return []string{first.path + " changed from true to false"}
}
