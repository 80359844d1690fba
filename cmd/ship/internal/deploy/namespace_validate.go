// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deploy

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// validate rejects a Namespace with an unknown field or a value of the wrong type. Such a manifest
// can seem to have no labels, and apply would then remove them from the cluster.
func validate(namespace *object) error {
	// The converter rejects these values too, but does not say where they are.
	for _, field := range []string{"labels", "annotations"} {
		value, _, _ := unstructured.NestedFieldNoCopy(namespace.Object, "metadata", field)
		entries, isMap := value.(map[string]any)
		if value != nil && !isMap {
			return fmt.Errorf("metadata.%s must be a map", field)
		}

		for _, key := range slices.Sorted(maps.Keys(entries)) {
			if _, isString := entries[key].(string); !isString && entries[key] != nil {
				return fmt.Errorf("metadata.%s[%s] must be a string: put its value in quotes", field, key)
			}
		}
	}

	return runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(namespace.Object, &corev1.Namespace{}, true)
}
