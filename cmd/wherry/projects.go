// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/versions"
)

const (
	pluralUsage     = "plural resource name, such as redises; may contain dashes (default: the kind's English plural)"
	namespacedUsage = "whether the kind is namespaced"
)

// projectCommands returns the commands that write a project.
func projectCommands() []*cobra.Command {
	add := &cobra.Command{
		Use:   "add",
		Short: "Add a kind, a controller, a webhook, a version or a namespace-scoped install to the current project",
		Long:  addHelp,
	}
	add.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	add.AddCommand(addKindCommand(), addControllerCommand(), addWebhookCommand(), addVersionCommand(), addNamespacesCommand())
	return []*cobra.Command{newCommand(), add, promoteCommand(), migrateStorageCommand(), retireCommand()}
}

// apply runs verb on the project in the current directory, and prints its report.
func apply(cmd *cobra.Command, verb change.Verb) error {
	warnOfProject(cmd)
	report, err := change.Run(cmd.Context(), cmd.OutOrStdout(), ".", verb)
	if err != nil {
		return err
	}
	_, err = fmt.Fprint(cmd.OutOrStdout(), report)
	return err
}

// warnOfProject prints any warnings about the PROJECT file. Commands call it first, because a
// warning may explain a later error.
func warnOfProject(cmd *cobra.Command) {
	p, err := project.Open(".")
	if err != nil { // the command itself reports this error
		return
	}
	for _, line := range p.Config.Warnings() {
		cmd.PrintErrln(line)
	}
	for _, entry := range p.StaleEntries() {
		cmd.PrintErrf("warning: %s.\n", entry)
	}
}

func newCommand() *cobra.Command {
	var options scaffold.New
	var namespaced bool
	cmd := &cobra.Command{
		Use:   "new DIR --module MODULE [--group GROUP --kind KIND]",
		Short: "Create an operator project with tests and manifests",
		Long:  newHelp,
		Example: "  wherry new backup --module github.com/you/backup --group storage.example.com --kind Backup\n" +
			"  wherry new wiki --module example.com/wiki --group tools.example.com --kind Wiki --template stateful\n" +
			"  wherry new labeler --module github.com/you/labeler",
		Args:              namedArgs("DIR"),
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs),
		RunE: func(cmd *cobra.Command, args []string) error {
			from, err := origin.Find()
			if err != nil {
				return err
			}

			options.From, options.ClusterScoped = from, !namespaced
			created, err := options.Run(cmd.Context(), cmd.OutOrStdout(), args[0])
			if err != nil {
				return err
			}
			_, err = fmt.Fprint(cmd.OutOrStdout(), created)
			return err
		},
	}

	cmd.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	cmd.Flags().StringVar(&options.Module, "module", "", "Go module path; its last element becomes the operator's name (required)")
	cmd.Flags().StringVar(&options.Group, "group", "", "API group, including the domain")
	cmd.Flags().StringVar(&options.Kind, "kind", "", "first kind, in CamelCase (default: the operator has no kind of its own)")
	cmd.Flags().StringVar(&options.Plural, "plural", "", pluralUsage)
	cmd.Flags().StringVar(&options.Version, "version", scaffold.FirstVersion, "API version")
	cmd.Flags().BoolVar(&namespaced, "namespaced", true, namespacedUsage)
	cmd.Flags().BoolVar(&options.Webhooks, "webhooks", false, "add a defaulting and a validating webhook for the kind")
	addTemplateFlag(cmd, &options.Template, "an example that runs a web server")
	return cmd
}

func addKindCommand() *cobra.Command {
	var kind scaffold.AddKind
	var namespaced, controller bool
	cmd := &cobra.Command{
		Use:   "kind KIND",
		Short: "Add a kind with its controller, test, sample, role and CRD",
		Long:  addKindHelp,
		Example: "  wherry add kind Restore\n" +
			"  wherry add kind User --group auth.example.com\n" +
			"  wherry add kind Account --template external\n" +
			"  wherry add kind Theme --controller=false",
		Args:              namedArgs("KIND"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			kind.Kind, kind.ClusterScoped, kind.WithoutController = args[0], !namespaced, !controller
			return apply(cmd, kind)
		},
	}

	cmd.Flags().StringVar(&kind.Group, "group", "", "new or existing API group, including the domain (default: the project's first group)")
	cmd.Flags().StringVar(&kind.Plural, "plural", "", pluralUsage)
	cmd.Flags().StringVar(&kind.Version, "version", "", "API version (default: the version of the group's first kind, or v1alpha1)")
	cmd.Flags().BoolVar(&namespaced, "namespaced", true, namespacedUsage)
	cmd.Flags().BoolVar(&kind.Own, "own", false, "do not suggest add controller if Kubernetes has a built-in kind with the same name")
	cmd.Flags().BoolVar(&controller, "controller", true, "give the kind a controller and a status")
	addTemplateFlag(cmd, &kind.Template, "an empty controller")
	return cmd
}

// addTemplateFlag adds the --template flag to a command that writes a kind. byDefault describes
// what the kind gets without the flag.
func addTemplateFlag(cmd *cobra.Command, template *string, byDefault string) {
	names := scaffold.TemplateNames()
	cmd.Flags().StringVar(template, "template", "",
		"the `name` of a complete controller for the kind: "+strings.Join(names, " or ")+" (default: "+byDefault+")")

	// This fails only if the flag is missing or already has a completion.
	_ = cmd.RegisterFlagCompletionFunc("template", cobra.FixedCompletions(names, cobra.ShellCompDirectiveNoFileComp))
}

func addControllerCommand() *cobra.Command {
	var controller scaffold.AddController
	var namespaced bool
	cmd := &cobra.Command{
		Use:   "controller KIND",
		Short: "Add a controller, with its test and role, for a built-in kind or a kind from another module",
		Long:  addControllerHelp,
		Example: "  wherry add controller Ingress\n" +
			"  wherry add controller HTTPRoute --package sigs.k8s.io/gateway-api/apis/v1",
		Args:              namedArgs("KIND"),
		ValidArgsFunction: cobra.FixedCompletions(scaffold.BuiltinKinds(), cobra.ShellCompDirectiveNoFileComp),
		RunE: func(cmd *cobra.Command, args []string) error {
			controller.Kind, controller.ClusterScoped = args[0], !namespaced
			controller.Progress = cmd.OutOrStdout()
			return apply(cmd, controller)
		},
	}

	cmd.Flags().StringVar(&controller.Package, "package", "",
		"import `path` of the kind's Go type, optionally with @VERSION (default: the built-in Kubernetes kind)")
	cmd.Flags().StringVar(&controller.Plural, "plural", "", "with --package: "+pluralUsage)
	cmd.Flags().BoolVar(&namespaced, "namespaced", true, "with --package: "+namespacedUsage)
	return cmd
}

func addNamespacesCommand() *cobra.Command {
	return &cobra.Command{
		Use:               "namespaces NAMESPACE...",
		Short:             "Create or replace config/namespaces, an overlay that limits the operator to the given namespaces, using only Roles",
		Example:           "  wherry add namespaces team-a team-b",
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return apply(cmd, scaffold.AddNamespaces{Names: args})
		},
	}
}

func addVersionCommand() *cobra.Command {
	var group string
	cmd := &cobra.Command{
		Use:               "version KIND VERSION",
		Short:             "Add a version to a kind by copying the stored version, and set up a conversion webhook",
		Long:              addVersionHelp + versionSteps,
		Example:           "  wherry add version Backup v1beta1",
		Args:              namedArgs("KIND", "VERSION"),
		ValidArgsFunction: completeKind,
		RunE: func(cmd *cobra.Command, args []string) error {
			return apply(cmd, versions.Add{Kind: args[0], Version: args[1], Group: group})
		},
	}
	addGroupFlag(cmd, &group)
	return cmd
}

// addGroupFlag adds the --group flag to a command that takes one of the project's kinds.
func addGroupFlag(cmd *cobra.Command, group *string) {
	cmd.Flags().StringVar(group, "group", "",
		"API group, including the domain; required if the kind exists in more than one of the project's groups")
}

// completeKind offers the project's kinds as shell completions for the first argument.
func completeKind(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	p, err := project.Open(".")
	if len(args) > 0 || err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}

	kinds := p.Config.Kinds()
	for i, kind := range kinds {
		kinds[i], _, _ = strings.Cut(kind, ".") // the group is passed separately, with --group
	}
	return slices.Compact(kinds), cobra.ShellCompDirectiveNoFileComp
}
