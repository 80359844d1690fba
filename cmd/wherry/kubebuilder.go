// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
)

// These messages point kubebuilder users to the equivalent wherry command.
const (
	insteadOfInit = `Instead of kubebuilder's init, use wherry new. It creates the first kind too, and
its --group includes the domain:
  wherry new backup --module github.com/you/backup --group storage.example.com --kind Backup`

	insteadOfCreateAPI = `Instead of kubebuilder's create api, use wherry add kind. Its --group includes the domain:
  wherry add kind Restore --group storage.example.com
To add a version to a kind, use wherry add version. For a built-in kind or a kind from
another module, use wherry add controller.`

	insteadOfCreateWebhook = `Instead of kubebuilder's create webhook, use wherry add webhook. It adds a defaulting and
a validating webhook:
  wherry add webhook Restore
For a conversion webhook, use wherry add version.`

	insteadOfEdit = `Instead of kubebuilder's edit --multigroup, use wherry add kind with a new --group:
  wherry add kind User --group auth.example.com
For a namespace-scoped install, use wherry add namespaces. For a Helm chart, use make chart.`
)

// kubebuilderCommands returns hidden commands that are named after kubebuilder's and fail with
// advice. They cannot be aliases, because flags such as --group mean something else in Wherry.
func kubebuilderCommands() []*cobra.Command {
	return []*cobra.Command{
		adviceCommand("init", func([]string) string { return insteadOfInit }),
		adviceCommand("create", insteadOfCreate),
		adviceCommand("edit", func([]string) string { return insteadOfEdit }),
	}
}

// insteadOfCreate returns the advice for kubebuilder create with the given arguments.
func insteadOfCreate(args []string) string {
	for _, arg := range args {
		switch arg {
		case "api":
			return insteadOfCreateAPI
		case "webhook":
			return insteadOfCreateWebhook
		}
	}
	return insteadOfCreateAPI + "\n\n" + insteadOfCreateWebhook
}

// adviceCommand returns a hidden command that accepts any flags, and fails with the advice for its
// arguments. With --help, it prints the advice and succeeds.
func adviceCommand(name string, advice func(args []string) string) *cobra.Command {
	cmd := &cobra.Command{
		Use:                name,
		Hidden:             true,
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if slices.Contains(args, "--help") || slices.Contains(args, "-h") {
				return cmd.Help()
			}
			return fmt.Errorf("unknown command %q\n%s", name, advice(args))
		},
	}

	cmd.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		_, _ = fmt.Fprintln(cmd.OutOrStdout(), advice(nil)) // a help function cannot return an error
	})
	return cmd
}
