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
	secureFlag  = "metrics-secure"
)

var (
	// booleanFlags are the flags of a project that never take the next argument as their value.
	booleanFlags = []string{"enable-http2", "leader-elect", "leader-elect-stand-down", secureFlag, "zap-devel"}

	// operatorFlag matches the names of the flags that a project's cmd/main.go defines.
	operatorFlag = regexp.MustCompile(
		`^(enable-http2|health-probe-|kubeconfig|leader-elect|metrics-|pprof-|shutdown-delay|watch-namespaces|webhook-|zap-)`)

	// flagSyntax matches a flag. Its groups are the name, the equals sign and the value.
	flagSyntax = regexp.MustCompile(`(?s)^--?([^-=][^=]*)(=?)(.*)$`)
)

// A commandLine is a container's command followed by its args, parsed as package flag would.
type commandLine struct {
	words []string
	flags []parsedFlag
	end   int // the index of the word that ends the flags, or len(words)
}

// A parsedFlag is one occurrence of a flag in a commandLine.
type parsedFlag struct {
	name, value string
	word        int // the index of the word that ends in the value
}

// parseCommandLine finds the flags of a container. The template "readFlags" does the same for the
// value manager.args.
//
// The manifests do not say how the binary parses its arguments, so this makes two assumptions. A
// flag that is not in booleanFlags takes the next argument as its value, unless that begins with a
// dash. And words before the first operatorFlag do not end the flags, because they are a subcommand
// or a wrapper, as in "/tini -- /manager run --leader-elect".
func parseCommandLine(container fields) commandLine {
	command := texts(container, "command")
	line := commandLine{words: slices.Concat(command, texts(container, "args"))}
	isValue := func(i int) bool {
		return i < len(line.words) && (line.words[i] == "-" || !strings.HasPrefix(line.words[i], "-"))
	}

	var started, wrapped bool
	for i := min(len(command), 1); i < len(line.words); i++ {
		match := flagSyntax.FindStringSubmatch(line.words[i])
		if match == nil {
			// A wrapper's "--" comes next to the name of the binary that it runs.
			if started || line.words[i] == "--" && !wrapped && !isValue(i+1) {
				line.end = i
				return line
			}
			wrapped = true
			continue
		}

		name, hasValue, value := match[1], match[2] != "", match[3]
		switch {
		case hasValue:
		case !slices.Contains(booleanFlags, name) && isValue(i+1):
			i++
			value = line.words[i]
		default:
			value = "true"
		}
		line.flags = append(line.flags, parsedFlag{name: name, value: value, word: i})
		started = started || operatorFlag.MatchString(name)
	}

	line.end = len(line.words)
	return line
}

// value returns the value of the named flag. If the flag is repeated, the last value wins.
func (c commandLine) value(name string) (value string, found bool) {
	for _, f := range c.flags {
		if f.name == name {
			value, found = f.value, true
		}
	}
	return value, found
}

// rewriteFlag applies change to each value of the named flag in container, and keeps the form in
// which the flag is written.
func rewriteFlag(container fields, name string, change func(string) string) {
	line := parseCommandLine(container)
	commandLength := len(texts(container, "command"))

	for _, f := range line.flags {
		prefix, hasValue := strings.CutSuffix(line.words[f.word], f.value)
		if f.name != name || !hasValue {
			continue
		}

		if f.word < commandLength {
			container["command"].([]any)[f.word] = prefix + change(f.value)
		} else {
			container["args"].([]any)[f.word-commandLength] = prefix + change(f.value)
		}
	}
}
