// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// ShipCommand is the package that a project's Makefile runs to package and deploy the operator. The
// project's go.mod must name it in a tool directive.
const ShipCommand = origin.Root + "/cmd/ship"

// ReplaceRemovedCommands tells the user how to edit the lines that RemovedCommands returns.
const ReplaceRemovedCommands = "Use $(SHIP) in these lines, " +
	"as the targets chart, deploy and undeploy do in Wherry's examples/operator/Makefile"

// removedCommand matches a use, outside a comment, of a command that ShipCommand has replaced.
var removedCommand = regexp.MustCompile(
	`^[^#]*(/test/operatortest/(chart|installer|namespaces)\b|\bNAMESPACE_TOOL\b|\bnamespace-tool\.sh)`)

// RemovedCommands returns the lines of a Makefile that run a command which Wherry no longer has.
func RemovedCommands(makefile []byte) (lines []string) {
	for i, line := range strings.Split(string(makefile), "\n") {
		if removedCommand.MatchString(line) {
			lines = append(lines, fmt.Sprintf("Makefile:%d: %s", i+1, strings.TrimSpace(line)))
		}
	}
	return lines
}
