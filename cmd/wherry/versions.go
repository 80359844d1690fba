// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	_ "k8s.io/client-go/plugin/pkg/client/auth" // for kubeconfig auth providers, such as oidc
	"k8s.io/client-go/tools/clientcmd"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/storage"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/versions"
)

// versionSteps is appended to the help of each command that takes part in replacing a version.
const versionSteps = `

To replace v1alpha1 with v1:

  wherry add version Backup v1     then deploy to every cluster
  wherry promote Backup v1         then deploy
  wherry migrate-storage Backup    in each cluster
  wherry retire Backup v1alpha1    then deploy, and run migrate-storage again

A GitOps tool such as Flux can get stuck if you add and promote a version in one release.`

func promoteCommand() *cobra.Command {
	var group string
	cmd := &cobra.Command{
		Use:   "promote KIND VERSION",
		Short: "Make a version the storage version of its kind, and switch your code to it",
		Long: `Make VERSION the stored version of KIND, and mark the previous one as deprecated.
The command switches the controller, the admission webhooks and the tests to VERSION. If
the two versions' fields differ, it lists the places that no longer compile.

The tests also switch to VERSION's sample. So that they find the same objects as before,
the command renames the object in the new sample to match the old one. Any other objects in
the old sample file, such as a Secret, move to the new file.` + versionSteps,
		Example:           "  wherry promote Backup v1",
		Args:              namedArgs("KIND", "VERSION"),
		ValidArgsFunction: completeKind,
		RunE: func(cmd *cobra.Command, args []string) error {
			return apply(cmd, versions.Promote{Kind: args[0], Version: args[1], Group: group})
		},
	}
	addGroupFlag(cmd, &group)
	return cmd
}

func retireCommand() *cobra.Command {
	var group string
	cmd := &cobra.Command{
		Use:   "retire KIND VERSION",
		Short: "Remove a version of a kind from the project",
		Long: `Remove a version's types, conversion, test and sample, keeping a copy in the bin
directory. You cannot retire the stored version or a version that your code still uses.

The conversion webhook remains even if only one version is left, because the operator has
written caBundle into the installed CRD's conversion settings. Applying a manifest without
the webhook would remove the other settings but leave caBundle behind, and the API server
would reject the result.` + versionSteps,
		Example:           "  wherry retire Backup v1alpha1",
		Args:              namedArgs("KIND", "VERSION"),
		ValidArgsFunction: completeKind,
		RunE: func(cmd *cobra.Command, args []string) error {
			return apply(cmd, versions.Retire{Kind: args[0], Version: args[1], Group: group})
		},
	}
	addGroupFlag(cmd, &group)
	return cmd
}

func migrateStorageCommand() *cobra.Command {
	var group string
	options := storage.Options{Settle: 2 * time.Second, MigratorStart: 10 * time.Second}
	loadingRules, overrides := clientcmd.NewDefaultClientConfigLoadingRules(), &clientcmd.ConfigOverrides{}
	cmd := &cobra.Command{
		Use:   "migrate-storage KIND|CRD",
		Short: "Migrate all objects of a kind in a cluster to its storage version",
		Long: `Migrate every object of a CRD to its storage version, and then remove the other versions
from the CRD's status.storedVersions. The command also updates managed fields and owner
references that refer to an old version. Your kubeconfig selects the cluster.

Pass the name of a CRD or, inside a project, just the KIND. The operator must be running,
because it converts the objects. You can safely rerun the command at any time.

The command uses Kubernetes' storage version migrator if the cluster has one, and otherwise
rewrites the objects itself. If an object cannot be written, it reports the object and
leaves storedVersions unchanged.

A retired version that remains in managed fields breaks server-side apply, and one that
remains in an owner reference keeps the child from being deleted with its owner. Because any
object can have an owner reference, the command lists every resource in the cluster. It
also reads the CRD of each kind that has several versions, and warns about any resource that
it cannot check. If you lack a permission, rerun the command as a cluster administrator. If
it runs out of time, raise --timeout.

A version that is still served and was never stored counts as old only if it is
deprecated. Before you retire such a version, add the +kubebuilder:deprecatedversion
marker to its Go type, deploy, and run this command.` + versionSteps,
		Example:           "  wherry migrate-storage Backup\n  wherry migrate-storage backups.storage.example.com --context production",
		Args:              namedArgs("KIND or CRD"),
		ValidArgsFunction: completeKind,
		RunE: func(cmd *cobra.Command, args []string) error {
			return migrateStorage(cmd, args[0], group,
				clientcmd.NewNonInteractiveDeferredLoadingClientConfig(loadingRules, overrides), options)
		},
	}

	addGroupFlag(cmd, &group)
	cmd.Flags().StringVar(&loadingRules.ExplicitPath, "kubeconfig", "", "kubeconfig `file` (default: same as kubectl)")
	cmd.Flags().StringVar(&overrides.CurrentContext, "context", "", "`name` of a context in the kubeconfig (default: the current context)")
	cmd.Flags().DurationVar(&options.Timeout, "timeout", 30*time.Minute, "timeout for the whole migration")
	return cmd
}

// migrateStorage runs wherry migrate-storage. name is a kind of the project in the current
// directory, optionally with its group, or else the name of a CRD.
func migrateStorage(cmd *cobra.Command, name, group string, kubeconfig clientcmd.ClientConfig, options storage.Options) (err error) {
	if options.Timeout <= 0 {
		return errors.New("--timeout must be greater than zero, such as 1h")
	}

	// CRD names are lowercase, so a name like Backup.storage.acme.io must be a group-qualified kind.
	if group == "" && name != strings.ToLower(name) {
		name, group, _ = strings.Cut(name, ".")
	}
	options.CRD = name
	isProjectKind := !strings.Contains(name, ".")
	if !isProjectKind && group != "" {
		return errors.New("the name of a CRD already includes its group: omit --group")
	}
	if isProjectKind {
		warnOfProject(cmd)
		if options.CRD, options.Version, err = storedVersion(project.GroupKind(name, group)); err != nil {
			return fmt.Errorf("%w; or pass the name of a CRD, such as backups.storage.example.com", err)
		}
	}

	config, err := kubeconfig.ClientConfig()
	if clientcmd.IsEmptyConfig(err) {
		return errors.New("no kubeconfig found: set KUBECONFIG, or pass --kubeconfig")
	}
	if err != nil {
		return fmt.Errorf("read the kubeconfig: %w", err)
	}

	result, err := storage.Migrate(cmd.Context(), cmd.OutOrStdout(), config, options)
	if err != nil {
		return err
	}

	for _, version := range result.Old {
		next := "deploy a release without " + version
		if isProjectKind {
			next = "wherry retire " + result.Kind + " " + version
		}
		if group != "" {
			next += " --group " + group
		}
		if _, err := fmt.Fprintf(cmd.OutOrStdout(), "Try next, once all clients have stopped using %s: %s\n", version, next); err != nil {
			return err
		}
	}
	return nil
}

// storedVersion looks up a kind in the project in the current directory, and returns the name of
// its CRD and its storage version.
func storedVersion(kind string) (crd, version string, err error) {
	p, err := project.Open(".")
	if err != nil {
		return "", "", err
	}
	r, err := p.Stored(kind)
	return r.Plural + "." + r.QualifiedGroup(), r.Version, err
}
