// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package review

import (
	"net/http"

	"github.com/go-logr/logr"
)

// Check verifies that review has the given group and kind, and one of the versions. If the review
// has no group, kind or version at all, Check assumes the first version and sets it. Any error is a
// *Refusal.
//
// Deprecated: Use [Unmarshal], which also decodes the review.
func Check(review Typed, group, kind string, versions ...string) error {
	return checkKind(review, group, kind, versions)
}

// Send responds with the given status and JSON body, and reports whether the body could be written.
// If it returns false, the server may still be reading body, so the caller must not modify it.
//
// Deprecated: Use [Write], which also encodes the review.
func Send(w http.ResponseWriter, log logr.Logger, status int, body []byte) (taken bool) {
	return send(w, log, status, body)
}
