// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"strings"
)

// Coverage says how the operator counts the statements that it runs.
type Coverage struct {
	Mode string // as in go build -covermode
	Dir  string // for the counters; it must be absolute
}

// coverageFlags returns the flags for go build. They select the packages by the module's path:
// ./... would include a Wherry or a module cache below the project's directory.
func (r *Rehearsal) coverageFlags(ctx context.Context) ([]string, error) {
	module, err := output(ctx, r.options.Dir, "go", "list", "-buildvcs=false", "-f", "{{.Module.Path}}", "./cmd")
	if err != nil {
		return nil, err
	}
	return []string{"-covermode=" + r.options.Coverage.Mode, "-coverpkg=" + strings.TrimSpace(string(module)) + "/..."}, nil
}
