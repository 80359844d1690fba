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
	// maxReason limits the length, in characters, of the reason for rejecting a token. Reasons are
	// cached and can quote the caller's input, so they could otherwise use a lot of memory.
	maxReason = 1000

	// minSecret is the shortest token segment that is redacted. Shorter segments would match ordinary
	// words.
	minSecret = 8

	redacted = "[redacted]"
)

// An identity is the API server's verdict on a bearer token: either the user that the token belongs
// to, or the reason why it was rejected.
type identity struct {
	user   *authenticationv1.UserInfo // nil if the token was rejected
	reason string                     // why the token was rejected; safe to log
}

// rejection returns the verdict for a rejected token. The API server passes on its authenticators'
// errors, which may quote all or part of the token, such as a JWT's signature. To keep those out of
// the log, rejection redacts the token and its dot-separated segments (see minSecret) from reason.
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
