// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"strings"
)

// Coverage configures code coverage for the operator's binary.
type Coverage struct {
	Mode string // as in go build -covermode
	Dir  string // the absolute path of the directory that receives the coverage data
}

// coverageFlags returns the go build flags that enable coverage of the project's own packages.
func (r *Rehearsal) coverageFlags(ctx context.Context) ([]string, error) {
	module, err := output(ctx, r.options.Dir, "go", "list", "-buildvcs=false", "-f", "{{.Module.Path}}", r.mainPackage())
	if err != nil {
		return nil, err
	}

	// Select the packages by module path. The pattern ./... would also match a checkout of Wherry
	// or a module cache inside the project's directory.
	return []string{
		"-covermode=" + r.options.Coverage.Mode,
		"-coverpkg=" + strings.TrimSpace(string(module)) + "/...",
	}, nil
}
