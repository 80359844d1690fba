// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// buildVerdict says that p builds, once compile has shown that for an ordinary build. It compiles p
// again with each of tags, and adds the errors of those that fail. Such errors don't fail the
// command, because the files may need more than their tag to compile.
func buildVerdict(ctx context.Context, p *project, tags []string) string {
	var failures []string
	for _, tag := range tags {
		if diagnostics := compile(ctx, p, "-tags="+tag); diagnostics != "" {
			failures = append(failures, fmt.Sprintf("with the build tag %s:\n\n%s\n\n", tag, diagnostics))
		}
	}

	if len(failures) == 0 {
		return "It builds."
	}
	return "It builds, but not " + strings.Join(failures, "Nor ") + "Fix those errors before you use the files."
}

// compile compiles all packages of p and their tests, without linking them. It returns the
// compiler's error messages, or "" if everything compiles. The flags are for the go command.
func compile(ctx context.Context, p *project, flags ...string) string {
	// -export makes go list compile the packages, and -gcflags=-e lifts the limit on the number of
	// reported errors.
	list := []string{"list", "-mod=readonly", "-buildvcs=false", "-export", "-test", "-gcflags=-e"}
	err := p.goInWorkspace(ctx, slices.Concat(list, flags, []string{"./..."})...)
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
