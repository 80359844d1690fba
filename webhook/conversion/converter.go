// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conversion

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
)

// Converter converts objects of one kind between versions. Several goroutines
// can call it at the same time.
type Converter interface {
	// ConvertObject copies the content of src to dst, an empty object of
	// another version with apiVersion and kind set. It must not change metadata
	// other than labels and annotations: the API server would reject the
	// response. It can modify src.
	//
	// During a server-side apply, src can be a fragment of an object, without
	// a name and without required fields. That must not be an error.
	ConvertObject(ctx context.Context, src, dst runtime.Object) error
}
