// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import "slices"

// A defaulter usually changes little, but the library that computes a JSON patch has to parse and
// compare all that it is given. This file therefore removes what two documents have in common:
//
//	from:  {"a": 1, "b": [{"c": 2}, 3]}  becomes  {"b": [null, 3]}
//	to:    {"a": 1, "b": [{"c": 2}, 4]}  becomes  {"b": [null, 4]}

// withoutCommon returns smaller documents that have the same diff as from and to. They lack the
// fields that are equal in both, and have null for equal list items. Both are nil if from equals to.
func withoutCommon(from, to any) (fromRest, toRest any) {
	switch from := from.(type) {
	case map[string]any:
		if to, ok := to.(map[string]any); ok {
			return withoutCommonFields(from, to)
		}
	case []any:
		if to, ok := to.([]any); ok {
			return withoutCommonItems(from, to)
		}
	default:
		if from == to {
			return nil, nil
		}
	}
	return from, to
}

func withoutCommonFields(from, to map[string]any) (any, any) {
	fromRest, toRest := map[string]any{}, map[string]any{}
	for key, old := range from {
		if value, stays := to[key]; !stays {
			fromRest[key] = nil
		} else if old, value := withoutCommon(old, value); old != nil || value != nil {
			fromRest[key], toRest[key] = old, value
		}
	}
	for key, value := range to {
		if _, had := from[key]; !had {
			toRest[key] = value
		}
	}
	if len(fromRest)+len(toRest) == 0 {
		return nil, nil
	}
	return fromRest, toRest
}

func withoutCommonItems(from, to []any) (any, any) {
	fromRest, toRest := make([]any, len(from)), slices.Clone(to)
	same := len(from) == len(to)
	for i := range min(len(from), len(to)) {
		fromRest[i], toRest[i] = withoutCommon(from[i], to[i])
		same = same && fromRest[i] == nil && toRest[i] == nil
	}
	if same {
		return nil, nil
	}
	return fromRest, toRest
}
