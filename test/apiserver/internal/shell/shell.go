// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package shell formats commands that a user can paste into sh, bash or zsh.
package shell

import (
	"regexp"
	"slices"
	"strings"
)

// plainWord matches words that need no quoting. A leading = is excluded because zsh expands it.
var plainWord = regexp.MustCompile(`^[\w@%+:,./-][\w@%+=:,./-]*$`)

// Quote joins words with spaces, quoting any that a shell would otherwise interpret.
func Quote(words ...string) string {
	words = slices.Clone(words)
	for i, w := range words {
		if !plainWord.MatchString(w) {
			words[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}
