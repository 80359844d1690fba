// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
)

// checkRecipes returns an error if the project's Makefile runs commands that u.to no longer has. If
// the scaffold is too old for a merge, that is no way out, so the user only gets a reminder.
func (u *upgrade) checkRecipes(ctx context.Context) error {
	makefile, _ := os.ReadFile(u.path("Makefile")) // a missing Makefile runs nothing
	lines := scaffold.RemovedCommands(makefile)
	if len(lines) == 0 {
		return nil
	}

	wherry, err := u.to.Dir(ctx, ".")
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if !exists(filepath.Join(wherry, strings.TrimPrefix(scaffold.ShipCommand, origin.Root))) {
		return nil // this release still has the commands
	}

	if record, err := scaffold.ReadRecord(draft.New(u.dir)); err == nil && record.IsTooOldToMerge() {
		u.todo = append(u.todo, "Makefile: it runs commands that Wherry no longer has, so its shipping targets fail "+
			"until you merge the scaffold: see docs/upgrading.md#from-a-release-before-0170 in Wherry")
		return nil
	}
	return fmt.Errorf("nothing was changed: the Makefile runs commands that Wherry %s no longer has:\n  %s\n"+
		"To get the new recipes along with the modules, run: wherry upgrade --scaffold\n"+
		"Or edit by hand. %s, and run: go mod edit -tool=%s",
		u.to, strings.Join(lines, "\n  "), scaffold.ReplaceRemovedCommands, scaffold.ShipCommand)
}
