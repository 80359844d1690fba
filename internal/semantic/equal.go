// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package semantic

import (
	"bytes"
	"encoding/json"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/runtime"
)

// Equal is like equality.Semantic.DeepEqual, but instead of panicking on an unexported field, it
// falls back on comparing the objects' JSON. An object that cannot be encoded counts as different.
func Equal(a, b runtime.Object) (equal bool) {
	defer func() {
		if recover() != nil {
			equal = sameJSON(a, b)
		}
	}()
	return equality.Semantic.DeepEqual(a, b)
}

func sameJSON(a, b runtime.Object) bool {
	aJSON, aErr := json.Marshal(a)
	bJSON, bErr := json.Marshal(b)
	return aErr == nil && bErr == nil && bytes.Equal(aJSON, bJSON)
}
