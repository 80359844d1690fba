// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"strings"

	"github.com/wherry-dev/wherry/internal/manifest/workload"
)

const addressFlag = "metrics-bind-address"

// rewriteFlag applies change to each value of the named flag in container, preserving how the flag
// is written.
func rewriteFlag(container fields, name string, change func(string) string) {
	words := workload.CommandLine(container)
	commandLength := len(texts(container, "command"))

	for _, f := range workload.FindFlag(container, name) {
		prefix, hasValue := strings.CutSuffix(words[f.Word], f.Value)
		switch {
		case !hasValue:
		case f.Word < commandLength:
			container["command"].([]any)[f.Word] = prefix + change(f.Value)
		default:
			container["args"].([]any)[f.Word-commandLength] = prefix + change(f.Value)
		}
	}
}
