// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package sharedmaps

import (
	"bytes"
	"encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// A Diff is a patch that was computed from an earlier copy of the object.
type Diff interface {
	// Original returns that copy.
	Original() runtime.Object
}

// A path leads from the root of an object to a map.
type path []string

// pathsIn returns the paths of the shared maps in an object of the given kind.
func pathsIn(kind schema.GroupKind) []path {
	paths := []path{{"metadata", "labels"}, {"metadata", "annotations"}}
	switch {
	case kind == schema.GroupKind{Kind: "ConfigMap"}, kind == schema.GroupKind{Kind: "Secret"}:
		return append(paths, path{"data"}, path{"binaryData"})
	case kind.Group == "apps": // kubectl rollout restart, for one, annotates the pod template
		return append(paths,
			path{"spec", "template", "metadata", "labels"},
			path{"spec", "template", "metadata", "annotations"})
	}
	return paths
}

// NameKeys returns data, which is the text of diff, with each removal of a whole shared map replaced
// by the removal of the keys that the map has in the original.
func NameKeys(diff Diff, data []byte, kind schema.GroupKind) ([]byte, error) {
	paths := candidates(data, kind, "null")
	if len(paths) == 0 {
		return data, nil
	}

	patch, err := decode(data)
	if err != nil {
		return nil, err
	}
	originalJSON, err := json.Marshal(diff.Original())
	if err != nil {
		return nil, err
	}
	original, err := decode(originalJSON)
	if err != nil {
		return nil, err
	}

	for _, p := range paths {
		parent, name := p.parentIn(patch), p.name()
		if value, isSet := parent[name]; !isSet || value != nil {
			continue
		}

		// If the original lacks the map, the program has set it to null on purpose.
		if keys, hadMap := p.parentIn(original)[name].(map[string]any); hadMap {
			for key := range keys {
				keys[key] = nil
			}
			parent[name] = keys
		}
	}
	return json.Marshal(patch)
}

// DropEmpty returns the JSON of an object without its empty shared maps, as a server stores it.
func DropEmpty(data []byte, kind schema.GroupKind) ([]byte, error) {
	paths := candidates(data, kind, "{}")
	if len(paths) == 0 {
		return data, nil
	}

	object, err := decode(data)
	if err != nil {
		return nil, err
	}
	for _, p := range paths {
		parent := p.parentIn(object)
		if keys, isMap := parent[p.name()].(map[string]any); isMap && len(keys) == 0 {
			delete(parent, p.name())
		}
	}
	return json.Marshal(object)
}

// candidates returns the shared maps that may have the given value in a compact JSON document. Most
// documents have none, and need not be decoded.
func candidates(data []byte, kind schema.GroupKind, value string) []path {
	if !bytes.Contains(data, []byte(value)) {
		return nil
	}
	return slices.DeleteFunc(pathsIn(kind), func(p path) bool {
		return !bytes.Contains(data, []byte(`"`+p.name()+`":`+value))
	})
}

func (p path) name() string { return p[len(p)-1] }

// parentIn returns the object in document that would hold the map, or nil.
func (p path) parentIn(document map[string]any) map[string]any {
	value, _, _ := unstructured.NestedFieldNoCopy(document, p[:len(p)-1]...)
	parent, _ := value.(map[string]any)
	return parent
}

// decode keeps numbers as text, so that large integers are not rounded.
func decode(data []byte) (document map[string]any, err error) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	err = decoder.Decode(&document)
	return document, err
}
