// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package change

import (
	"errors"
	"strings"

	"go.yaml.in/yaml/v3"
)

// decodeAll decodes each object in the output of kustomize as a T. The objects are of many kinds,
// so a field whose type does not fit is left empty.
func decodeAll[T any](rendered string) (objects []T) {
	decoder := yaml.NewDecoder(strings.NewReader(rendered))
	for {
		var object T
		err := decoder.Decode(&object)
		if _, isMismatch := errors.AsType[*yaml.TypeError](err); err != nil && !isMismatch {
			return objects
		}
		objects = append(objects, object)
	}
}
