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
	// maxReason caps the characters in a reason, because it is cached and can quote the caller's
	// input.
	maxReason = 1000

	// minSecret is the shortest token segment that is redacted. Shorter segments would match ordinary
	// words.
	minSecret = 8

	redacted = "[redacted]"
)

// identity is the result of a token review.
type identity struct {
	user   *authenticationv1.UserInfo // nil if the token was rejected
	reason string                     // why the token was rejected; safe to log
}

// rejection returns the identity of a rejected token, with the token redacted from reason. The API
// server relays its authenticators' errors, which may quote all or part of the token, such as a
// JWT's signature.
func rejection(reason, token string) identity {
	reason = strings.ReplaceAll(reason, strconv.Quote(token), redacted)
	reason = strings.ReplaceAll(reason, token, redacted)

	// A JWT has three parts. Splitting no further bounds the work for a long token with many dots.
	for _, part := range strings.SplitN(token, ".", 3) {
		if len(part) >= minSecret {
			reason = strings.ReplaceAll(reason, part, redacted)
		}
	}

	return identity{reason: fmt.Sprintf("%.*s", maxReason, cmp.Or(reason, "the API server gave no reason"))}
}
