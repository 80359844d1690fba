// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/migrate"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/rescaffold"
)

// completeDirs makes the shell complete an argument with directory names.
var completeDirs = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs)

func migrateCommand() *cobra.Command {
	var undo bool
	cmd := &cobra.Command{
		Use:   "migrate DIR",
		Short: "Move an operator from controller-runtime to Wherry, or back",
		Long: `Make the Go module in DIR and its libraries use Wherry instead of controller-runtime.

The command updates go.mod, go.sum, vendor and the go line of go.work, upgrades all
Kubernetes modules together, and then compiles the operator. It never changes your code,
but if you use controller-runtime v0.20 or later, it lists each place that you need to
edit. It exits with status 1 until the operator builds.`,
		Example:           "  wherry migrate .\n  wherry migrate . --undo",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeDirs,
		RunE: func(cmd *cobra.Command, args []string) error {
			dir := firstOr(args, "")
			if undo {
				return migrate.Undo(cmd.Context(), cmd.OutOrStdout(), dir)
			}

			o, err := origin.Find()
			if err != nil {
				return err
			}
			return migrate.Run(cmd.Context(), cmd.OutOrStdout(), o, dir)
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "go back to controller-runtime, keeping your later edits")
	return cmd
}

func upgradeCommand() *cobra.Command {
	var withScaffold bool
	cmd := &cobra.Command{
		Use:   "upgrade [VERSION]",
		Short: "Upgrade the project in the current directory to a newer Wherry",
		Long: `Upgrade all of the project's Wherry modules together, run go mod tidy, compile the project,
and report what changed.

Without VERSION, the command upgrades the project to the checkout that the command was
built from, or to the latest version on the git host that it was installed from. It never
downgrades the project unless you pass VERSION.

VERSION is a release, latest, a branch or a commit, and may be a downgrade. It is fetched from
Wherry's module path, which is still a placeholder that anyone could register. So pass
VERSION only if you have set GOPRIVATE, and git fetches that path from your own host. See
"From a private git host" in docs/projects.md in Wherry's repository.

The command updates go.mod, go.sum, vendor and the go line of go.work, but not your code.
It also upgrades any other workspace modules that use Wherry. If the update fails, nothing
is changed.

If the project's scaffold is older than Wherry 0.26.0, the command changes nothing, and prints
the commands that merge the scaffold with that release first.

With --scaffold, the command then uses git to merge changes to the scaffold into the
Makefile, the Dockerfile, cmd/main.go, config and the test setup. It leaves your types,
reconcilers, webhooks and samples alone. The merge requires a clean work tree and is not
committed. If there are conflicts, the command leaves conflict markers in the files and
exits with status 1; resolve them, commit, and rerun the command. If you discard the whole
merge, the next run offers the same changes again.

If the merge adds files, wherry prints the git add command for them. It does not restore
files that you have deleted, except for the scripts in hack/make that your Makefile calls.
It never adds or changes .golangci.yml or .github/workflows/release.yml, so if your project
lacks them, copy them from examples/operator in Wherry's repository. The merge base is
stored in hack/scaffold.txtar, which is compressed so that a project-wide search and
replace cannot change it by accident.

After the merge, the command checks the result:

  - It renders your kustomize overlays in config, and fails if the merge has broken one.
  - It fails if the merge has added a role binding for the old name of a service account
    that you renamed. To fix this, update the binding to use the new name.
  - It shows the fixes that are still missing from your files, for example because you
    renamed a file or kept your side of a conflict.

The first two checks fail only on problems that the current run introduced. An overlay or
binding that was already broken causes only a warning, even if an earlier run with conflicts
broke it, so read the warnings when you rerun the command.`,
		Example:           "  wherry upgrade\n  wherry upgrade --scaffold",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if withScaffold {
				warnOfProject(cmd)
				return upgradeScaffold(cmd.Context(), cmd.OutOrStdout(), firstOr(args, ""))
			}
			return upgradeModules(cmd.Context(), cmd.OutOrStdout(), firstOr(args, ""))
		},
	}
	cmd.Flags().BoolVar(&withScaffold, "scaffold", false, "also merge scaffold fixes into the Makefile, the manifests and cmd/main.go")
	return cmd
}

// upgradeModules runs wherry upgrade without --scaffold. query is the VERSION argument, or empty.
func upgradeModules(ctx context.Context, out io.Writer, query string) error {
	// With an explicit version, the command need not know which Wherry it was built from.
	o, err := origin.Find()
	if err != nil && query == "" {
		return err
	}
	err = rescaffold.CheckRelease(".")
	if err != nil {
		return err
	}

	err = migrate.Upgrade(ctx, out, o, ".", query)
	if err != nil {
		return err
	}

	// Suggest --scaffold only in a project that wherry new has written.
	if _, openErr := project.Open("."); openErr == nil {
		_, err = fmt.Fprintln(out, "To also update the Makefile, the manifests and cmd/main.go, rerun with --scaffold.")
	}
	return err
}

// upgradeScaffold runs wherry upgrade --scaffold. query is the VERSION argument, or empty.
func upgradeScaffold(ctx context.Context, out io.Writer, query string) error {
	o, err := origin.Find()
	if err != nil {
		return err
	}
	err = rescaffold.CheckCommand(o)
	if err != nil {
		return err
	}
	err = rescaffold.CheckRelease(".")
	if err != nil {
		return err
	}

	merge, err := rescaffold.Plan(ctx, out, ".")
	if err != nil {
		return err
	}
	return migrate.UpgradeScaffold(ctx, out, o, query, merge)
}

func pinCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "pin [DIR]",
		Short: "Pin a Go module to this command's version of Wherry",
		Long: `Make the Go module in DIR (by default, the current directory) use the Wherry version that
'wherry version' prints. Dependencies that import controller-runtime will use Wherry too.

The command updates go.mod, go.sum, vendor and the go line of go.work, but not your code.
If the update fails, nothing is changed.

If the module does not use Wherry yet, the command adds Wherry along with the Go and
Kubernetes versions that it requires, and compiles the module. You can then import Wherry's
packages and run go mod tidy. A module that requires controller-runtime is migrated, just
as with 'wherry migrate'.

If the module uses a newer version of Wherry, the command downgrades it and says so.
To move to a newer version instead, use 'wherry upgrade'.`,
		Example:           "  wherry pin\n  wherry pin ../backup",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeDirs,
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := origin.Find()
			if err != nil {
				return err
			}
			return migrate.Pin(cmd.Context(), cmd.OutOrStdout(), o, firstOr(args, "."))
		},
	}
}

func firstOr(args []string, fallback string) string {
	if len(args) == 0 {
		return fallback
	}
	return args[0]
}
