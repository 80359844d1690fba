// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"context"
	"errors"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// value returns the field's JSON value, or nil if the field is not set.
func (f field) value() any {
	return f.object[f.name]
}

// isNumber reports whether the schema declares an integer or a floating-point number.
func (f field) isNumber() bool {
	return f.schema.Type == "integer" || f.schema.Type == "number"
}

// setAll sets every field to the JSON value. As in a JSON merge patch, nil removes the field.
func setAll(fields []field, value any) {
	for _, f := range fields {
		if value == nil {
			delete(f.object, f.name)
		} else {
			f.object[f.name] = value
		}
	}
}

// isRejection reports whether err means that the conversion refused an object. Any other error
// means that the request itself failed, for example because the webhook did not answer.
func isRejection(err error) bool {
	var rejection Rejection
	return errors.As(err, &rejection)
}

// withInternalErrorAsRejection wraps convert so that [ErrInternal] counts as the conversion
// refusing the object, a [Rejection], rather than as a failed request.
func withInternalErrorAsRejection(convert Converter) Converter {
	return func(ctx context.Context, object *unstructured.Unstructured, version string) (*unstructured.Unstructured, error) {
		converted, err := convert(ctx, object, version)
		if errors.Is(err, ErrInternal) {
			return nil, Rejection(err.Error())
		}
		return converted, err
	}
}
