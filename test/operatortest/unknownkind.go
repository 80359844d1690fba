// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"regexp"
	"time"
)

// unknownKindTimeout is how long an operator may take to notice a CRD that a test has just
// installed.
const unknownKindTimeout = 10 * time.Second

// noMatch matches the RESTMapper's error for a kind that the cluster does not serve. Matching text
// also finds the error where it is only quoted, as in the message of a condition.
var noMatch = regexp.MustCompile(`no matches for kind "(\w+)"`)

// unknownKind lets Eventually give up early when a CRD is missing from the cluster. It tracks how
// long the errors of one Eventually call have been naming the same unknown kind.
type unknownKind struct {
	name  string    // the kind in the latest error, or "" if that error named none
	since time.Time // when name last changed
}

// staysUnknown records err, the result of the latest check. It reports whether every check for the
// last unknownKindTimeout has failed because of the same unknown kind.
func (k *unknownKind) staysUnknown(err error) bool {
	name := ""
	if err != nil {
		if match := noMatch.FindStringSubmatch(err.Error()); match != nil {
			name = match[1]
		}
	}

	if name != k.name {
		*k = unknownKind{name, time.Now()}
	}
	return name != "" && time.Since(k.since) >= unknownKindTimeout
}
