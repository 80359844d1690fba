// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package compiler

import (
	_ "embed"
	"strings"
)

//go:embed quickflags.txt
var quickFlagsFile string

// QuickFlags returns a GOFLAGS value that makes the API server compile faster but run slightly
// slower. Do not use it for a benchmarked program or a server that others will download.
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
