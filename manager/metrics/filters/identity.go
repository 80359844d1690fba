// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package filters

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
)

const (
	// maxReason limits the characters of a reason, which is cached and can quote the caller's input.
	maxReason = 1000

	// minSecret is the length from which a part of a token is redacted. Shorter parts would match
	// ordinary words.
	minSecret = 8

	redacted = "[redacted]"
)

// identity is the result of a token review.
type identity struct {
	user   *authenticationv1.UserInfo // nil if the token was rejected
	reason string                     // why the token was rejected; safe to log
}

// rejection returns the identity of a rejected token. The API server passes on the errors of its
// authenticators, and one of those may quote the token or a part of it, such as a JWT's signature.
func rejection(reason, token string) identity {
	reason = strings.ReplaceAll(reason, strconv.Quote(token), redacted)
	reason = strings.ReplaceAll(reason, token, redacted)

	// A JWT has three parts. The limit keeps the work small for a long token with many dots.
	for _, part := range strings.SplitN(token, ".", 3) {
		if len(part) >= minSecret {
			reason = strings.ReplaceAll(reason, part, redacted)
		}
	}

	return identity{reason: fmt.Sprintf("%.*s", maxReason, cmp.Or(reason, "the API server gave no reason"))}
}
