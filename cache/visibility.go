// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/selection"
)

// visibility says whether the selectors of an informer let an object into its store.
type visibility int

const (
	undecided visibility = iota // only the server can tell
	selected
	hidden
)

// visibility applies the scope's selectors to an object. Fields outside the metadata count only if the object is in the
// informer's API version.
func (sc *scope) visibility(obj metav1.Object, sameVersion bool) visibility {
	if !sc.label.Matches(labels.Set(obj.GetLabels())) {
		return hidden
	}
	if sc.shard != nil && !inShard(sc.shard, &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Namespace: obj.GetNamespace(), UID: obj.GetUID()}}) {
		return hidden
	}
	result := selected
	for _, t := range sc.field.Requirements() {
		value, known := fieldOf(obj, t.Field, sameVersion)
		if !known {
			result = undecided
		} else if (value == t.Value) == (t.Operator == selection.NotEquals) {
			return hidden
		}
	}
	return result
}

// fieldOf returns the value that a field selector sees, if the object has a string at that path. A field that is absent
// proves nothing: some kinds select by names that are no paths.
func fieldOf(obj metav1.Object, field string, sameVersion bool) (value string, known bool) {
	switch {
	case field == metav1.ObjectNameField:
		return obj.GetName(), true
	case field == namespaceField:
		return obj.GetNamespace(), true
	case !sameVersion:
		return "", false
	}
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	if err != nil {
		return "", false
	}
	value, known, err = unstructured.NestedString(content, strings.Split(field, ".")...)
	return value, known && err == nil
}
