// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package compiler

import (
	_ "embed"
	"strings"
)

//go:embed quickflags.txt
var quickFlagsFile string

// QuickFlags returns a value for GOFLAGS with which the API server compiles in less time, and runs
// slightly slower. Do not use it for a program that a benchmark measures, or for a server that
// others will download.
func QuickFlags() string {
	var flags []string
	for line := range strings.Lines(quickFlagsFile) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			flags = append(flags, line)
		}
	}
	return strings.Join(flags, " ")
}
