// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command wherry writes operators, migrates them from controller-runtime to Wherry, and runs the
// embedded cluster.
//
// README.md in Wherry's repository shows how to install it from a clone. Then run:
//
//	wherry help
//
// The command pins projects to the version or checkout of Wherry that it was built from.
package main

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

func main() {
	if err := rootCommand(os.Stdout).ExecuteContext(untilSignal()); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func rootCommand(out io.Writer) *cobra.Command {
	root := &cobra.Command{
		Use:           "wherry",
		Short:         "Create, migrate and run Kubernetes operators",
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetOut(out)
	root.AddCommand(projectCommands()...)
	root.AddCommand(migrateCommand(), upgradeCommand(), pinCommand(), clusterCommand(), versionCommand())
	root.AddCommand(kubebuilderCommands()...)

	// cobra normally adds its completion and help commands at execution time. Add them now, so that
	// checkUsage covers them too.
	root.InitDefaultCompletionCmd()
	checkHelpTopics(root)
	root.SetFlagErrorFunc(usageError)
	checkUsage(root)
	addVersionFlag(root)
	return root
}

// checkUsage makes cmd and its subcommands report wrong arguments with a one-line error.
func checkUsage(cmd *cobra.Command) {
	// A command such as add only groups its subcommands. Given an unknown one, cobra would print the
	// help and exit successfully. Make the command runnable, so that cobra validates its arguments.
	if !cmd.Runnable() {
		cmd.Args, cmd.SuggestionsMinimumDistance = noSubcommand, 2
		cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	}

	if check := cmd.Args; check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error { return usageError(cmd, check(cmd, args)) }
	}
	for _, sub := range cmd.Commands() {
		checkUsage(sub)
	}
}

// checkHelpTopics makes "wherry help COMMAND" fail if the command is unknown.
func checkHelpTopics(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"}) // cannot fail, since help was just added
	help.Args = func(_ *cobra.Command, args []string) error {
		topic, rest, err := root.Find(args)
		if err != nil || !topic.HasSubCommands() {
			return err
		}
		return noSubcommand(topic, rest)
	}
}

// noSubcommand rejects any argument as an unknown subcommand of cmd, and suggests similar ones.
func noSubcommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if suggestions := cmd.SuggestionsFor(args[0]); len(suggestions) > 0 {
		return fmt.Errorf("unknown command %q (did you mean %s?)", args[0], strings.Join(suggestions, " or "))
	}
	return fmt.Errorf("unknown command %q", args[0])
}

// namedArgs requires exactly one argument for each name. The names appear in error messages.
func namedArgs(names ...string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) < len(names) {
			return fmt.Errorf("%s is missing", names[len(args)])
		}

		// An extra true or false probably comes from "--flag false", a syntax that boolean flags do not
		// accept.
		for _, arg := range args {
			if len(args) > len(names) && (arg == "true" || arg == "false") {
				return fmt.Errorf("unexpected argument %q (use --flag=%[1]s)", arg)
			}
		}
		if len(args) > len(names) {
			return fmt.Errorf("unexpected argument %q", args[len(names)])
		}
		return nil
	}
}

// usageError wraps err with a pointer to cmd's help. It returns nil if err is nil.
func usageError(cmd *cobra.Command, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w; see '%s --help'", err, cmd.CommandPath())
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:               "version",
		Short:             "Print the version of Wherry that this command sets up in projects",
		Args:              namedArgs(),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              printVersion,
	}
}

// addVersionFlag adds a --version flag to root, but not to its subcommands. cobra's built-in flag
// won't do, because it requires computing the version before every command and cannot report an
// error.
func addVersionFlag(root *cobra.Command) {
	showVersion := root.Flags().Bool("version", false, "print the version of Wherry that this command sets up in projects")
	defaultRun := root.RunE
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if *showVersion {
			return printVersion(cmd, args)
		}
		return defaultRun(cmd, args)
	}
}

func printVersion(cmd *cobra.Command, _ []string) error {
	o, err := origin.Find()
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "Wherry: %s\nVersion: %s\nAPI: controller-runtime %s\nGo: %s %s/%s\n",
		o, o.Numbered(cmd.Context()), origin.API, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	return err
}
