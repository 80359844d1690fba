// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
)

// checkRecipes returns an error if the project's Makefile runs commands that u.to no longer has.
func (u *upgrade) checkRecipes(ctx context.Context) error {
	problem, err := u.describeOldRecipes(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("nothing was changed: %w", err)
	case problem != "":
		return fmt.Errorf("nothing was changed: the Makefile %s", problem)
	}
	return nil
}

// remindOfRecipes is like checkRecipes, but only adds to the to-do list. It is for wherry pin, which
// moves a module to any version on request.
func (u *upgrade) remindOfRecipes(ctx context.Context) error {
	problem, err := u.describeOldRecipes(ctx)
	if problem != "" {
		u.todo = append(u.todo, "Makefile: it "+problem)
	}
	return err
}

// describeOldRecipes says which commands of the Makefile u.to no longer has, and how to replace them.
// It returns "" if there are none.
func (u *upgrade) describeOldRecipes(ctx context.Context) (string, error) {
	makefile, _ := os.ReadFile(u.path("Makefile")) // a missing Makefile runs nothing
	lines := scaffold.RemovedCommands(makefile)
	if len(lines) == 0 {
		return "", nil
	}

	wherry, err := u.to.Dir(ctx, ".")
	if err != nil {
		return "", err
	}
	if !exists(filepath.Join(wherry, strings.TrimPrefix(scaffold.ShipCommand, origin.Root))) {
		return "", nil // this release still has the commands
	}

	return fmt.Sprintf("runs commands that Wherry %s no longer has:\n  %s\n"+
		"To get the new recipes along with the modules, run: wherry upgrade --scaffold\n"+
		"Or edit by hand. %s, and run: go mod edit -tool=%s",
		u.to, strings.Join(lines, "\n  "), scaffold.ReplaceRemovedCommands, scaffold.ShipCommand), nil
}
