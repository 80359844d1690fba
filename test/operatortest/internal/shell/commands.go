// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package shell parses the commands in a make recipe.
package shell

import (
	"regexp"
	"strings"
)

// These regular expressions describe the tokens of a script.
const (
	comment   = `#.*`
	separator = `[\n;|&()]`
	word      = `(?:` + quoted + `|` + substitution + `|` + redirection + `|[^\s;|&()])+`

	// These parts of a word may contain spaces or separators.
	quoted       = `'[^']*'|"(?:[^"\\]|\\.)*"|\\.`
	substitution = "`[^`]*`" + `|\$\((?:[^()]|\([^()]*\))*\)` // nested at most once
	redirection  = `>&`
)

// Commands splits a script into commands, and each command into unquoted words. It performs no
// expansion, and understands just enough syntax for typical Makefile recipes.
func Commands(script string) [][]string {
	token := regexp.MustCompile(comment + "|" + separator + "|(" + word + ")")
	unquote := strings.NewReplacer(`'`, "", `"`, "")
	joinedLines := strings.ReplaceAll(script, "\\\n", "")

	var commands [][]string
	var words []string
	for _, match := range token.FindAllStringSubmatch(joinedLines+"\n", -1) {
		if text := match[1]; text != "" {
			words = append(words, unquote.Replace(text))
		} else if len(words) > 0 {
			commands = append(commands, words)
			words = nil
		}
	}
	return commands
}
