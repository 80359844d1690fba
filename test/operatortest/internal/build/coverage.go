// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package build

import (
	"context"
	"strings"

	"github.com/wherry-dev/wherry/test/operatortest/internal/process"
)

// Coverage configures code coverage for the operator's binary.
type Coverage struct {
	Mode string // as in go build -covermode
	Dir  string // the absolute path of the directory that receives the coverage data
}

// coverageFlags returns the go build flags that enable coverage of the project's own packages.
func (b *Builder) coverageFlags(ctx context.Context) ([]string, error) {
	module, err := process.Output(ctx, b.project.Dir, "go", "list", "-buildvcs=false", "-f", "{{.Module.Path}}", b.mainPackage())
	if err != nil {
		return nil, err
	}

	// Select the packages by module path. The pattern ./... would also match a checkout of Wherry
	// or a module cache inside the project's directory.
	return []string{
		"-covermode=" + b.coverage.Mode,
		"-coverpkg=" + strings.TrimSpace(string(module)) + "/...",
	}, nil
}
