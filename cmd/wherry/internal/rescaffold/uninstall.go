// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"context"
	"regexp"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

var (
	// uninstallRule matches the scaffold's uninstall target, and captures its recipe.
	uninstallRule = regexp.MustCompile(`(?m)^(?:#.*\n)*\.PHONY: uninstall\nuninstall:.*\n((?:\t.*\n)+)\n`)

	// givenUninstall matches the target that wherry new used to put among the user's own targets, if
	// its recipe is unedited. It captures what follows, which must not continue the recipe.
	givenUninstall = regexp.MustCompile(`(?:\r?\n# If your objects have finalizers, keep the operator running until this has finished\.\r?)?` +
		`\nuninstall: ## Delete the CRDs, with all their objects, from the cluster of your kubeconfig\.\r?\n` +
		`\ttest ! -d config/crd/bases \|\| kubectl delete --ignore-not-found --timeout=5m -f config/crd/bases\r?\n` +
		`((?:(?:#.*)?\r?\n)*(?:[^\t#\r\n]|\z))`)
	givenPhony = regexp.MustCompile(`(?m)^(\.PHONY: build fmt vet run-on-cluster) uninstall\b`)

	// anyUninstall matches the target in make's database.
	anyUninstall = regexp.MustCompile(`(?m)^uninstall:`)
)

// makeRoomForUninstall keeps the Makefile from getting two uninstall targets, of which make would run
// only the last. It removes the one that wherry new has given to the user if that is unedited. Any
// other stays, and the scaffold's is taken out of pending instead.
func (m *Merge) makeRoomForUninstall(ctx context.Context, pending *changeSet) {
	rule := uninstallRule.FindSubmatch(pending.fresh["Makefile"])
	own, err := m.project.Files.Read("Makefile")
	if err != nil || rule == nil || uninstallRule.Match(pending.base["Makefile"]) {
		return // mergeFile deals with an unreadable file
	}

	if givenUninstall.Match(own) {
		own = givenUninstall.ReplaceAll(own, []byte("$1"))
		m.project.Files.Write("Makefile", givenPhony.ReplaceAll(own, []byte("$1")))
		return
	}

	// Ask make, because an included file may have the target. This runs no recipe, and prints the
	// database even if it fails.
	database, _ := tool.Run(ctx, m.Dir(), "make", "--print-data-base", "--question", "Makefile")
	if uninstallRule.Match(own) || !anyUninstall.MatchString(database) {
		return
	}
	pending.fresh["Makefile"] = uninstallRule.ReplaceAll(pending.fresh["Makefile"], nil)
	m.advice = append(m.advice, "The Makefile keeps your own uninstall target. If that deletes the CRDs, it does so even when "+
		"another installation needs them.\nTo check first, use the scaffold's recipe, with your flags for kubectl at its end:\n"+string(rule[1]))
}
