// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"reflect"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// responseTo returns the object that the caller gets back from a create or update of body. Normally
// that is the stored object.
//
// An unstructured body needs more care if its kind has a Go type. The fake stores it in that type,
// which adds zero values for fields that the caller never sent. To keep those out of the response,
// responseTo starts from the body, and applies only the changes that the write made.
func (s *kinds) responseTo(k *kind, body, stored client.Object) (client.Object, error) {
	if !k.typed || apiutil.FormOf(body) != apiutil.Unstructured {
		return stored, nil
	}

	typed, err := s.toStored(k, body)
	if err != nil {
		return nil, err
	}

	// before and after have both passed through the Go type, so they differ only in what the write
	// changed.
	var sent, before, after map[string]any
	if sent, err = toMap(k, body); err != nil {
		return nil, err
	}
	if before, err = toMap(k, typed); err != nil {
		return nil, err
	}
	if after, err = toMap(k, stored); err != nil {
		return nil, err
	}

	if isBuiltin(k.gvk.Group) {
		// A real server decodes a built-in kind into its Go type too, which drops unknown fields
		// and normalizes values.
		sent = onlyFieldsOf(sent, before).(map[string]any)
	}

	content := withChanges(sent, before, after)
	content["metadata"] = after["metadata"] // metadata is typed even in a custom resource
	return &unstructured.Unstructured{Object: content}, nil
}

// withChanges applies the difference between before and after to sent, in place, and returns sent.
func withChanges(sent, before, after map[string]any) map[string]any {
	for name := range before {
		if _, kept := after[name]; !kept {
			delete(sent, name)
		}
	}

	for name, value := range after {
		if old, had := before[name]; had && reflect.DeepEqual(old, value) {
			continue
		}

		sentMap, _ := sent[name].(map[string]any)
		beforeMap, _ := before[name].(map[string]any)
		afterMap, _ := value.(map[string]any)
		if sentMap != nil && beforeMap != nil && afterMap != nil {
			value = withChanges(sentMap, beforeMap, afterMap)
		}
		sent[name] = value
	}
	return sent
}

// onlyFieldsOf returns the decoded JSON value full without the fields, at any depth, that are
// missing from sent. If a list has different lengths in the two, its items cannot be paired, so it
// is kept whole.
func onlyFieldsOf(sent, full any) any {
	switch full := full.(type) {
	case map[string]any:
		sentFields, _ := sent.(map[string]any)
		fields := map[string]any{}
		for name, value := range full {
			if sentValue, ok := sentFields[name]; ok {
				fields[name] = onlyFieldsOf(sentValue, value)
			}
		}
		return fields
	case []any:
		if sentItems, _ := sent.([]any); len(sentItems) == len(full) {
			items := make([]any, len(full))
			for i := range full {
				items[i] = onlyFieldsOf(sentItems[i], full[i])
			}
			return items
		}
	}
	return full
}
