// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"context"
	"errors"
	"regexp"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// uninstallTarget matches the target in a Makefile, or in make's database.
var uninstallTarget = regexp.MustCompile(`(?m)^uninstall:`)

// checkUninstall returns an error if the merge would give the project a second uninstall target.
// make runs only the last one, so a target of the user's could turn into one that deletes the CRDs.
func (m *Merge) checkUninstall(ctx context.Context) error {
	if uninstallTarget.Match(m.base["Makefile"]) {
		return nil
	}

	// Ask make, because an included file may have the target. This runs no recipe, and prints the
	// database even if it fails.
	database, _ := tool.Run(ctx, m.Dir(), "make", "--print-data-base", "--question", "Makefile")
	if !uninstallTarget.MatchString(database) {
		return nil
	}
	return errors.New("the new Makefile has an uninstall target, which deletes the CRDs unless another installation needs them, " +
		"and your project has one too.\nDelete or rename your target, also where .PHONY lists it. Then commit, and repeat this command")
}
