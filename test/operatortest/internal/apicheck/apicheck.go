// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package apicheck finds markers that are spelt correctly, but do not do what their author meant:
//
//   - a marker in a place where controller-gen ignores it (misplaced.go);
//   - a marker that a later one overrides (overridden.go);
//   - a default that replaces a user's false or 0 (defaults.go);
//   - a printer column or a scale subresource whose path names no field (paths.go).
//
// It also finds the fields that lack a marker without which their content is lost (pruned.go).
//
// A false alarm is worse than a missed mistake, so each check stays silent when in doubt.
// TestWarningsAgreeWithControllerGen verifies the first two checks against controller-gen itself.
package apicheck

import (
	"cmp"
	"fmt"
	"io/fs"
	"strings"

	"github.com/wherry-dev/wherry/test/operatortest/internal/spelling"
)

// MarkerWarnings returns a line for each marker in the named Go files of a project that is
// misplaced or overridden, or whose default replaces false or 0.
func MarkerWarnings(project fs.FS, names []string) string {
	source := readSource(project, names)
	// A newer controller-gen may accept a marker in more places, or merge repeated ones.
	knownGenerator := !spelling.UsesNewerVersion(project)

	var lines strings.Builder
	for _, m := range source.markers {
		problem := source.replacesZero(m)
		if knownGenerator {
			problem = cmp.Or(misplaced(m), overridden(m), problem)
		}
		if problem != "" {
			fmt.Fprintf(&lines, "warning: %s:%d: %s\n", m.file, m.line, problem)
		}
	}
	return lines.String()
}
