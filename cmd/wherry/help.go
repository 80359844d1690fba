// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

// This file holds the long help texts of the commands that write a project. They state the exact
// rules that docs/projects.md leaves out.

const templatesHelp = `With --template, the kind gets one of these controllers, with its tests:

  stateful   runs one pod on a retained volume, with a generated password and a migration;
             see docs/stateful.md in Wherry's repository
  external   keeps one resource at an outside API for each object, and comes with a fake of
             that API; see docs/outside.md in Wherry's repository`

const newHelp = `Create an operator project, with tests and manifests, in a new or empty directory.
Use its Makefile to build, test and deploy it; 'make help' lists the targets.

Without --group and --kind, the operator defines no kind of its own. A cluster-scoped
kind (--namespaced=false) gets an empty controller instead of the example.

The project has no webhooks unless you pass --webhooks or run 'wherry add webhook' later.
An operator with webhooks needs more permissions, and must be running for its objects to
be written, so prefer schema markers for defaults and validation.

` + templatesHelp + `

The command creates a git repository for the project and makes the first commit. If DIR
is already inside a repository, it writes the files without staging or committing them.
However, the project still gets its own repository in two cases:

  - The outer repository ignores DIR, for example through .gitignore.
  - The root of the outer repository is your home directory (a dotfiles repository).

To keep the project in the outer repository instead, delete the project's new .git.`

const addHelp = `Add a kind, a controller, a webhook, a version or a namespace-scoped install to a project.

You can run add, promote and retire from any directory of a project created by
'wherry new'. They preserve your comments, indentation and line endings, and you are free
to rename the variables in cmd/main.go and to reformat any file that make generate does
not write.

Keep the +kubebuilder:scaffold comments in the Go code, because they mark where new code
is inserted. If a command cannot find the place for an edit, it leaves all files
unchanged and prints what you need to add by hand.

After editing your files, each command runs make generate, renders the manifests and
compiles the project. If any of these steps fails or is interrupted, it restores your
files and reports what went wrong. Compile errors that you already had are only listed.

If the kind exists in more than one group, the command asks for --group and stops without
changing any files.

To undo an add, follow the manual steps in docs/projects.md#remove in Wherry's repository.`

const addKindHelp = `Add a kind with its types, controller, RBAC markers, tests, sample, role and CRD.
If the project has no kind yet, you must pass --group.

` + templatesHelp + `

A kind that only holds settings for another kind's reconciler needs neither a controller
nor a status. Pass --controller=false to leave both out.

A new group does not have to share your first group's domain. It gets its own
directories, such as api/auth/v1alpha1 and internal/controller/auth, following
kubebuilder's multi-group layout. Your first group's files stay where they are.

The directory is usually named after the part of the group before the first dot, so
auth.acme.io goes into api/auth. If another group already uses that name, or the name is
special in Go (such as internal), the command includes more of the group, as in
api/auth.acme. This does not affect the group's name in the cluster.`

const addControllerHelp = `Add a controller, with its test and role, for a built-in kind or a kind from another module.

The command recognizes the stable built-in kinds by name. For any other kind, use
--package to specify the Go package that defines its type, and the command adds the
package's module to your go.mod. Because it cannot infer the plural or the scope from the
package, pass --plural if the plural is irregular, and --namespaced=false if the kind is
cluster-scoped.

Your tests need a CRD for a kind from another module, so the command writes a placeholder
that accepts any fields into test/prerequisites. To have the API server validate the
objects in your tests, replace the placeholder with the real CRD.

If two kinds in different groups have the same name, the one added later goes into
directories named after its group. For example, if your project defines its own Ingress,
the controller for Kubernetes' Ingress goes into internal/controller/networking.`

const addWebhookHelp = `Add a defaulting and a validating webhook for your own kind, a built-in kind or a kind from
another module, along with their test.

For only the validator, pass --defaulting=false, and for only the defaulter, pass
--validation=false. To add the other webhook later, run the command again without the
flag. It then writes new files, such as restore_defaulter.go, and leaves your first
webhook as it is.`

const addVersionHelp = `Copy the types of KIND's stored version to VERSION, and add a webhook that converts between
the versions. The command also copies the sample manifest, appending the version to the
copied object's name.`
