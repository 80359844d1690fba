// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package shell quotes commands for users to paste, and parses the commands in a make recipe.
package shell

import "strings"

// Quote quotes path so that sh, bash and zsh read it as a single, literal word.
func Quote(path string) string {
	// Use double quotes, unless path has a character that is still special inside them.
	if !strings.ContainsAny(path, "\"$`\\!") {
		return `"` + path + `"`
	}

	// A single quote cannot be escaped inside single quotes, so close and reopen them around it.
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}
