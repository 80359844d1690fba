// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"regexp"
	"slices"
	"strings"
)

// The flags whose values the chart reads.
const (
	watchFlag   = "watch-namespaces"
	addressFlag = "metrics-bind-address"
	secureFlag  = "metrics-secure" // the only boolean one
)

// flagSyntax matches a flag, and captures its name, the equals sign and the value.
var flagSyntax = regexp.MustCompile(`(?s)^--?([^-=][^=]*)(=?)(.*)$`)

// An occurrence is one use of a flag.
type occurrence struct {
	value string
	word  int // the index of the word that ends in the value
}

// commandLine returns the command of a container, followed by its args.
func commandLine(container fields) []string {
	return slices.Concat(texts(container, "command"), texts(container, "args"))
}

// findFlag returns the occurrences of the named flag in any form that package flag accepts. It
// mirrors the "readFlags" template.
//
// Unlike package flag, it does not stop at "--" or at a positional argument, because the operator's
// flags may follow a wrapper or a subcommand, as in "/tini -- /manager run --leader-elect".
func findFlag(words []string, name string) (found []occurrence) {
	for i, word := range words {
		switch match := flagSyntax.FindStringSubmatch(word); {
		case match == nil || match[1] != name:
		case match[2] != "":
			found = append(found, occurrence{match[3], i})
		case name != secureFlag && i+1 < len(words) && !flagSyntax.MatchString(words[i+1]):
			found = append(found, occurrence{words[i+1], i + 1})
		default:
			found = append(found, occurrence{"true", i})
		}
	}
	return found
}

// flagValue returns the last value of the named flag in container, or "" if there is none.
func flagValue(container fields, name string) string {
	if found := findFlag(commandLine(container), name); len(found) > 0 {
		return found[len(found)-1].value
	}
	return ""
}

// rewriteFlag applies change to each value of the named flag in container, preserving how the flag
// is written.
func rewriteFlag(container fields, name string, change func(string) string) {
	words := commandLine(container)
	commandLength := len(texts(container, "command"))

	for _, f := range findFlag(words, name) {
		prefix, hasValue := strings.CutSuffix(words[f.word], f.value)
		switch {
		case !hasValue:
		case f.word < commandLength:
			container["command"].([]any)[f.word] = prefix + change(f.value)
		default:
			container["args"].([]any)[f.word-commandLength] = prefix + change(f.value)
		}
	}
}
