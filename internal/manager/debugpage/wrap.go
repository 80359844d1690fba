// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"strings"
	"unicode/utf8"
)

// wrap breaks text into lines of at most width characters, and indents all but the first. It never
// breaks a word or a command, so one that is too long gets a longer line of its own.
func wrap(text string, width int) (lines []string) {
	parts := unbreakableParts(plain(text))

	line := parts[0]
	for _, part := range parts[1:] {
		fits := utf8.RuneCountInString(line+" "+part) <= width
		if !fits && part != "" && strings.TrimSpace(line) != "" {
			lines = append(lines, strings.TrimRight(line, " "))
			line = ""
		}
		line += " " + part
	}
	return append(lines, strings.TrimRight(line, " "))
}

// unbreakableParts splits text at each space that is not inside a command. A command starts with
// kubectl, or follows a phrase such as "to see why, run:".
func unbreakableParts(text string) (parts []string) {
	inCommand, previous, followsRun := false, "", false
	for word := range strings.SplitSeq(text, " ") {
		if inCommand {
			parts[len(parts)-1] += " " + word
		} else {
			parts = append(parts, word)
			inCommand = strings.TrimLeft(word, "`\"'(") == "kubectl" || followsRun
		}

		inCommand = inCommand && !endsCommand(parts[len(parts)-1])
		followsRun = word == "run:" && (previous == "and" || strings.HasSuffix(previous, ","))
		previous = word
	}
	return parts
}

// endsCommand reports whether command ends with a semicolon outside quotes, which is how a message
// begins its next clause.
func endsCommand(command string) bool {
	isQuoted := strings.Count(command, `'`)%2 == 1 || strings.Count(command, `"`)%2 == 1
	return strings.HasSuffix(command, ";") && !isQuoted
}
