// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package variants

import (
	"maps"
	"reflect"

	"k8s.io/apimachinery/pkg/util/json"
)

// toJSON encodes part of a spec, with sorted map keys.
func toJSON(value any) string {
	data, _ := json.Marshal(value) // cannot fail for the types that JSON is decoded into
	return string(data)
}

// asSeenBy returns, as JSON, what remains of value once the operator has decoded it into goType.
// For example, a false disappears from a field with omitempty. ok is false if goType cannot hold
// the value, such as a host name in a resource.Quantity.
func asSeenBy(goType reflect.Type, value any) (seen string, ok bool) {
	typed := reflect.New(goType).Interface()
	if err := json.Unmarshal([]byte(toJSON(value)), typed); err != nil {
		return "", false
	}
	data, err := json.Marshal(typed)
	return string(data), err == nil
}

// withEntry returns a copy of entries with key set to value, or removed if value is nil.
func withEntry(entries map[string]any, key string, value any) map[string]any {
	changed := map[string]any{}
	maps.Copy(changed, entries)
	if value == nil {
		delete(changed, key)
	} else {
		changed[key] = value
	}
	return changed
}
