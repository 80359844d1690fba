// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package shell helps to print commands that a user can paste.
package shell

import "strings"

// Quote returns a path as one word for sh, bash and zsh.
func Quote(path string) string {
	if !strings.ContainsAny(path, "\"$`\\!") {
		return `"` + path + `"`
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}
