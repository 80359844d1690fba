// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package denial

import (
	"errors"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// Is reports whether an admission webhook has denied a request, with any status code.
func Is(err error) bool {
	return err != nil && strings.Contains(err.Error(), "denied the request")
}

// IsGone reports whether a write has failed because its object does not exist.
func IsGone(err error) bool {
	return apierrors.IsNotFound(err) && !Is(err)
}

// IgnoreGone returns nil if [IsGone] is true for err, and err otherwise.
func IgnoreGone(err error) error {
	if IsGone(err) {
		return nil
	}
	return err
}

// WithoutNotFound returns only the text of a denial whose status is NotFound, so that a caller's
// IgnoreNotFound cannot hide it. It returns any other error, including nil, unchanged.
func WithoutNotFound(err error) error {
	if apierrors.IsNotFound(err) && Is(err) {
		return errors.New(err.Error())
	}
	return err
}
