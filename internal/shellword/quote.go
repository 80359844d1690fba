// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shellword

import "strings"

// Quote quotes text so that sh, bash and zsh read it as a single, literal word.
func Quote(text string) string {
	// A single quote cannot be escaped inside single quotes, so close and reopen them around it.
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
