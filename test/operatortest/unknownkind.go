// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"regexp"
	"time"
)

// kindPatience is how long an operator may take to notice a CRD that a test has just installed.
const kindPatience = 10 * time.Second

var noMatch = regexp.MustCompile(`no matches for kind "(\w+)"`)

// unknownKind follows the errors of one wait, such as the message of a condition.
type unknownKind struct {
	name  string
	since time.Time
}

// staysUnknown reports whether all errors have named the same unknown kind for kindPatience.
func (k *unknownKind) staysUnknown(err error) bool {
	name := ""
	if err != nil {
		if found := noMatch.FindStringSubmatch(err.Error()); found != nil {
			name = found[1]
		}
	}
	if name != k.name {
		*k = unknownKind{name, time.Now()}
	}
	return name != "" && time.Since(k.since) >= kindPatience
}
