// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package review

import (
	"net/http"

	"github.com/go-logr/logr"
)

// Check checks the group, kind and version of a review. If the review has none
// of them, the first version is assumed and set. The error is always a *Refusal.
//
// Deprecated: Use [Unmarshal], which also decodes the review.
func Check(review Typed, group, kind string, versions ...string) error {
	return checkKind(review, group, kind, versions)
}

// Send sends a JSON body with the given status, and reports whether it could be
// written. If not, the server may still read body, so it must not be changed.
//
// Deprecated: Use [Write], which also encodes the review.
func Send(w http.ResponseWriter, log logr.Logger, status int, body []byte) (taken bool) {
	return send(w, log, status, body)
}
