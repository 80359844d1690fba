// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package denial

import (
	"errors"
	"regexp"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// verdict matches the words that the API server puts before the message of an admission webhook
// ("denied the request") or an admission policy ("denied request").
var verdict = regexp.MustCompile(`denied (the )?request`)

// Is reports whether err is a denial by an admission webhook or policy, whatever its status code.
func Is(err error) bool {
	return err != nil && verdict.MatchString(err.Error())
}

// Cut splits the text of a denial into the API server's part and the message that the webhook or
// policy has chosen. For any other text, it returns text, "" and false.
func Cut(text string) (prefix, message string, isDenial bool) {
	match := verdict.FindStringIndex(text)
	if match == nil {
		return text, "", false
	}
	return text[:match[1]], text[match[1]:], true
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
