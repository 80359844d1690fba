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

// maxValue is the size up to which the content of a value is examined.
const maxValue = 4096

// value is what tells progress from a loop in a changed field. It does not hold
// the value itself.
type value struct {
	path      string
	sum       uint32 // of the new value
	timeOnly  bool   // nothing but timestamps has changed
	reordered bool
	counter   bool // it can be a record of progress: a number, or a part of the status
	success   bool // it says that a pod or a job has succeeded
}

// timestamps matches times of day, readings of Go's monotonic clock, and Unix times.
var timestamps = regexp.MustCompile(`\d\d:\d\d:\d\d[.\d]*|m=\+[.\d]+|\b[12]\d{9}(\d{3})*\b`)

func (d difference) value() value {
	before, after := encode(d.before), encode(d.after)
	v := value{path: d.path, sum: crc32.ChecksumIEEE(after)}
	// Generations count the writes of a loop as well.
	v.counter = (inStatus(d.path) || len(after) > 0 && after[0] >= '0' && after[0] <= '9') && !strings.HasSuffix(d.path, "Generation")
	v.success = d.path == "status.succeeded" || inStatus(d.path) && bytes.Contains(after, []byte(`"Succeeded"`))
	if max(len(before), len(after)) <= maxValue {
		v.timeOnly = d.path != managedFields && bytes.Equal(timestamps.ReplaceAll(before, nil), timestamps.ReplaceAll(after, nil))
		slices.Sort(before)
		slices.Sort(after)
		v.reordered = bytes.Equal(before, after)
	}
	return v
}

func encode(v reflect.Value) (data []byte) {
	if v.IsValid() {
		data, _ = json.Marshal(v.Interface()) // it has come from the server as JSON
	}
	return data
}
