// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"bytes"
	"encoding/json"
	"hash/crc32"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// maxValue is the size, in bytes, of the largest JSON value that is checked for timestamp-only or
// order-only changes.
const maxValue = 4096

// A value summarizes a change to one field, for loop detection. It does not keep the field's
// content, only the properties that help to tell progress from a loop. For example, a checksum that
// recurs shows that the field keeps returning to an earlier value.
type value struct {
	path      string
	sum       uint32 // the checksum of the new content
	timeOnly  bool   // nothing but timestamps has changed
	reordered bool   // the old and new JSON consist of the same bytes
	counter   bool   // the field may record progress: only numbers change, or it is in the status
	success   bool   // the field says that a pod or a Job has succeeded
}

// timestamps matches times of day, readings of Go's monotonic clock, and Unix times.
var timestamps = regexp.MustCompile(`\d\d:\d\d:\d\d[.\d]*|m=\+[.\d]+|\b[12]\d{9}(\d{3})*\b`)

// digits matches the numbers in a text.
var digits = regexp.MustCompile(`\d+`)

// copiedVersion matches the path of a text that mirrors an object's generation or resourceVersion.
var copiedVersion = regexp.MustCompile(`(?i)(generation|resource-?version)]?$`)

// value returns the summary of d.
func (d difference) value() value {
	before, after := encode(d.before), encode(d.after)
	v := value{path: d.path, sum: crc32.ChecksumIEEE(after)}

	// Fields such as observedGeneration don't indicate progress, because they also increase in a loop.
	isNumber := len(after) > 0 && after[0] >= '0' && after[0] <= '9'
	mayShowProgress := inStatus(d.path) || isNumber
	v.counter = mayShowProgress && !strings.HasSuffix(d.path, "Generation")

	jobSucceeded := d.path == "status.succeeded"
	podSucceeded := inStatus(d.path) && bytes.Contains(after, []byte(`"Succeeded"`))
	v.success = jobSucceeded || podSucceeded

	if max(len(before), len(after)) <= maxValue {
		v.timeOnly = d.path != managedFields && bytes.Equal(timestamps.ReplaceAll(before, nil), timestamps.ReplaceAll(after, nil))

		// A ConfigMap or an annotation can count only in a text, such as "12" or "step 12 of 200".
		isText := bytes.HasPrefix(after, []byte(`"`))
		onlyDigits := isText && bytes.Equal(digits.ReplaceAll(before, nil), digits.ReplaceAll(after, nil))
		if onlyDigits && !v.timeOnly && !copiedVersion.MatchString(d.path) {
			v.counter = true
		}

		// Comparing the sorted bytes is a cheap approximation of "same items, different order".
		slices.Sort(before)
		slices.Sort(after)
		v.reordered = bytes.Equal(before, after)
	}
	return v
}

// encode returns v as JSON, or nil if the field is missing.
func encode(v reflect.Value) (data []byte) {
	if v.IsValid() {
		data, _ = json.Marshal(v.Interface()) // fields of API objects can always be marshaled
	}
	return data
}
