// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// These flags of a project's operator are read in more than one package.
const (
	WatchFlag  = "watch-namespaces"
	SecureFlag = "metrics-secure" // the only boolean one
)

// flagSyntax matches a flag, and captures its name, the equals sign and the value.
var flagSyntax = regexp.MustCompile(`(?s)^--?([^-=][^=]*)(=?)(.*)$`)

// An Occurrence is one use of a flag.
type Occurrence struct {
	Value string
	Word  int // the index in CommandLine of the word that ends in the value
}

// CommandLine returns the command of a container, followed by its args.
func CommandLine(container map[string]any) []string {
	command, _, _ := unstructured.NestedStringSlice(container, "command")
	args, _, _ := unstructured.NestedStringSlice(container, "args")
	return slices.Concat(command, args)
}

// FindFlag returns the occurrences of the named flag in any form that package flag accepts. The
// chart's "readFlags" template mirrors it.
//
// Unlike package flag, it does not stop at "--" or at a positional argument, because the operator's
// flags may follow a wrapper or a subcommand, as in "/tini -- /manager run --leader-elect".
func FindFlag(container map[string]any, name string) (found []Occurrence) {
	words := CommandLine(container)
	for i, word := range words {
		switch match := flagSyntax.FindStringSubmatch(word); {
		case match == nil || match[1] != name:
		case match[2] != "":
			found = append(found, Occurrence{match[3], i})
		case name != SecureFlag && i+1 < len(words) && !flagSyntax.MatchString(words[i+1]):
			found = append(found, Occurrence{words[i+1], i + 1})
		default:
			found = append(found, Occurrence{"true", i})
		}
	}
	return found
}

// HasFlag reports whether the named flag is among args, with or without a value.
func HasFlag(args []string, name string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		match := flagSyntax.FindStringSubmatch(arg)
		return match != nil && match[1] == name
	})
}

// Flag returns the last value of the named flag in container, or "" if there is none.
func Flag(container map[string]any, name string) string {
	if found := FindFlag(container, name); len(found) > 0 {
		return found[len(found)-1].Value
	}
	return ""
}

// CertificateSecret returns the Secret in which the operator keeps a webhook certificate of its own
// making, or "" if it makes none.
func CertificateSecret(container map[string]any) string {
	if Flag(container, "webhook-cert-path") != "" {
		return ""
	}
	return Flag(container, "webhook-cert-secret")
}
