// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package denial

import (
	"errors"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// Is reports whether err is a denial by an admission webhook, whatever its status code.
func Is(err error) bool {
	return err != nil && strings.Contains(err.Error(), "denied the request")
}

// IsGone reports whether err means that a write failed because its object does not exist.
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

// WithoutNotFound turns a denial with status NotFound into a plain error with the same text, so
// that a caller's IgnoreNotFound cannot hide it. Any other value, including nil, is returned
// unchanged.
func WithoutNotFound(err error) error {
	if apierrors.IsNotFound(err) && Is(err) {
		return errors.New(err.Error())
	}
	return err
}
