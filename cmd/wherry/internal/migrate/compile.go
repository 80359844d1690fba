// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
)

// compile compiles all packages of p and their tests, without linking them. It returns the
// compiler's error messages, or "" if everything compiles.
func compile(ctx context.Context, p *project) string {
	// -export makes go list compile the packages, and -gcflags=-e lifts the limit on the number of
	// reported errors.
	err := p.goInWorkspace(ctx, "list", "-mod=readonly", "-buildvcs=false", "-export", "-test", "-gcflags=-e", "./...")
	if err == nil {
		return ""
	}

	// The first line of the error names the command, and the rest is its standard error.
	_, stderr, _ := strings.Cut(err.Error(), "\n")

	// Match each message with its indented continuation lines, skipping the "# package" headers. A
	// message can appear twice, because a package is compiled both with and without its tests.
	var messages []string
	for _, message := range regexp.MustCompile(`(?m)^[^#\s].*(\n\t.*)*`).FindAllString(stderr, -1) {
		if !slices.Contains(messages, message) {
			messages = append(messages, message)
		}
	}
	return cmp.Or(strings.Join(messages, "\n"), err.Error())
}
