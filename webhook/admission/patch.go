// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/util/json"
)

// parse decodes a JSON document. Numbers become float64, as in other libraries,
// or int64 if a float64 would round them.
func parse(text []byte) (any, error) {
	var document any
	if err := json.Unmarshal(text, &document); err != nil {
		return nil, err
	}
	return exactNumbers(document), nil
}

func exactNumbers(value any) any {
	switch value := value.(type) {
	case map[string]any:
		for key, field := range value {
			value[key] = exactNumbers(field)
		}
	case []any:
		for i, item := range value {
			value[i] = exactNumbers(item)
		}
	case int64:
		if value < 1<<53 && value > -1<<53 {
			return float64(value)
		}
	}
	return value
}

// diff returns the operations that change from into to. Their order is
// deterministic.
func diff(from, to any) []jsonpatch.Operation {
	var d differ
	d.values(make([]byte, 0, maxPath), from, to)
	return d.operations
}

// diffTexts is diff for JSON texts.
func diffTexts(from, to []byte) ([]jsonpatch.Operation, error) {
	if bytes.Equal(from, to) {
		return nil, nil
	}
	original, err := parse(from)
	if err != nil {
		return nil, fmt.Errorf("original object: %w", err)
	}
	current, err := parse(to)
	if err != nil {
		return nil, fmt.Errorf("changed object: %w", err)
	}
	return diff(original, current), nil
}

// maxPath is the length of a path past which a changed value is replaced as a
// whole. Each operation repeats its path, so a long key above many changes
// would make the size of the patch quadratic.
const maxPath = 512

// maxDepth is like maxPath for the number of levels. Applying an operation
// decodes the value once for each of them.
const maxDepth = 32

func short(path []byte) bool {
	return len(path) <= maxPath && bytes.Count(path, []byte("/")) < maxDepth
}

// maxShifts is the number of insertions and removals past which a list is
// replaced as a whole. The API server and MultiMutatingHandler copy the list
// for each of them, which would take quadratic time.
const maxShifts = 256

// differ collects operations. The paths that its methods pass down share one
// buffer.
type differ struct{ operations []jsonpatch.Operation }

func (d *differ) add(operation string, path []byte, value any) {
	d.operations = append(d.operations, jsonpatch.NewOperation(operation, string(path), value))
}

func (d *differ) values(path []byte, from, to any) {
	switch to := to.(type) {
	case map[string]any:
		if from, ok := from.(map[string]any); ok && short(path) {
			d.objects(path, from, to)
			return
		}
	case []any:
		if from, ok := from.([]any); ok && short(path) {
			d.lists(path, from, to)
			return
		}
	}
	if !reflect.DeepEqual(from, to) {
		d.add("replace", path, to)
	}
}

var pointerEscapes = strings.NewReplacer("~", "~0", "/", "~1")

func (d *differ) objects(path []byte, from, to map[string]any) {
	below := func(key string) []byte { return append(append(path, '/'), pointerEscapes.Replace(key)...) }
	for _, key := range slices.Sorted(maps.Keys(to)) {
		if old, ok := from[key]; ok {
			d.values(below(key), old, to[key])
		} else {
			d.add("add", below(key), to[key])
		}
	}
	for _, key := range slices.Sorted(maps.Keys(from)) {
		if _, stays := to[key]; !stays {
			d.add("remove", below(key), nil)
		}
	}
}

// lists compares two lists. Items with a name, such as containers, are compared
// with the item of the same name, so that inserting an item needs only one
// operation. After each step, the patched list contains to[:i+1] and the rest
// of from.
func (d *differ) lists(path []byte, from, to []any) {
	at := func(i int) []byte { return strconv.AppendInt(append(path, '/'), int64(i), 10) }
	first, shifts := len(d.operations), len(from)+len(to)
	stays := map[string]bool{}
	for _, item := range to {
		stays[nameOf(item)] = true
	}
	for i, item := range to {
		for len(from) > 0 && !stays[nameOf(from[0])] {
			d.add("remove", at(i), nil)
			from = from[1:]
		}
		if len(from) > 0 && nameOf(from[0]) == nameOf(item) {
			d.values(at(i), from[0], item)
			from, shifts = from[1:], shifts-2
		} else {
			d.add("add", at(i), item)
		}
	}
	for range from {
		d.add("remove", at(len(to)), nil)
	}
	if shifts > maxShifts {
		d.operations = d.operations[:first]
		d.add("replace", path, to)
	}
}
