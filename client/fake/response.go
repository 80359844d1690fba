// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"reflect"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// responseTo returns the response to a create or update of body. That is the stored object, except for an unstructured body whose
// kind has a Go type: it gets the changes of the write, but not the zero values of that type.
func (s *kinds) responseTo(k *kind, body, stored client.Object) (client.Object, error) {
	if !k.typed || apiutil.FormOf(body) != apiutil.Unstructured {
		return stored, nil
	}

	typed, err := s.toStored(k, body)
	if err != nil {
		return nil, err
	}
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
		// The server has the Go type too, so it drops unknown fields and respells values.
		sent = onlyFieldsOf(sent, before).(map[string]any)
	}
	content := withChanges(sent, before, after)
	content["metadata"] = after["metadata"] // it has a Go type in all kinds
	return &unstructured.Unstructured{Object: content}, nil
}

// withChanges makes the changes between before and after in sent, and returns sent.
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
		s, _ := sent[name].(map[string]any)
		b, _ := before[name].(map[string]any)
		a, _ := value.(map[string]any)
		if s != nil && b != nil && a != nil {
			value = withChanges(s, b, a)
		}
		sent[name] = value
	}
	return sent
}

// onlyFieldsOf returns the JSON value full without the fields that sent lacks.
func onlyFieldsOf(sent, full any) any {
	switch full := full.(type) {
	case map[string]any:
		given, _ := sent.(map[string]any)
		fields := map[string]any{}
		for name, value := range full {
			if part, ok := given[name]; ok {
				fields[name] = onlyFieldsOf(part, value)
			}
		}
		return fields
	case []any:
		if given, _ := sent.([]any); len(given) == len(full) {
			items := make([]any, len(full))
			for i := range full {
				items[i] = onlyFieldsOf(given[i], full[i])
			}
			return items
		}
	}
	return full
}
