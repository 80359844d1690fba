// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// checkCommands returns an error if the merged Makefile would run a command that Wherry no longer
// has, as it does if the user has copied a recipe into a target of their own.
func (m *Merge) checkCommands() error {
	merged, _ := m.project.Files.Read("Makefile") // a deleted Makefile runs nothing
	lines := scaffold.RemovedCommands(merged)
	if len(lines) == 0 {
		return nil
	}

	// The run that follows the resolution checks the result.
	if slices.Contains(m.conflicts, "Makefile") {
		m.advice = append(m.advice, "The old recipes in the Makefile run commands that Wherry no longer has. "+
			"Keep the new scaffold's side of their conflicts, and repeat your edits there.")
		return nil
	}
	return fmt.Errorf("the merged Makefile would run commands that Wherry no longer has:\n  %s\n%s. Then commit, and repeat this command",
		strings.Join(lines, "\n  "), scaffold.ReplaceRemovedCommands)
}

// addToolDirective adds the command that the Makefile runs to go.mod. That file is not part of the
// merge, because the upgrade of the modules edits it between Plan and Write.
func (m *Merge) addToolDirective(ctx context.Context) error {
	makefile, _ := m.project.Files.Read("Makefile") // a deleted Makefile runs nothing
	if !bytes.Contains(makefile, []byte(scaffold.ShipCommand)) {
		return nil
	}
	_, err := tool.Run(ctx, m.Dir(), "go", "mod", "edit", "-tool="+scaffold.ShipCommand)
	return err
}
