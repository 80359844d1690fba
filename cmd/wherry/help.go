// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

// This file holds the long help texts of the commands that write a project. They state the exact
// rules that docs/projects.md leaves out.

const newHelp = `Create an operator project, with tests and manifests, in a new or empty directory.
To build, test and deploy it, use its Makefile. 'make help' lists the targets.

Without --group and --kind, the operator defines no kind of its own. A cluster-scoped
kind (--namespaced=false) gets an empty controller instead of the example.

The command creates a git repository for the project, and makes the first commit. If DIR
is already inside a repository, it only writes the files, and does not stage or commit
anything. There are two exceptions, in which the project gets a repository of its own:

  - The outer repository ignores DIR, for example through .gitignore.
  - The root of the outer repository is your home directory (a dotfiles repository).

If you want the project in the outer repository instead, delete the project's new .git.`

const addHelp = `Add a kind, a controller, a webhook, a version or a namespace-scoped install to a project.

You can run add, promote and retire in any directory of a project created by
'wherry new'. They keep your comments, indentation and line endings when they edit a file.
You can rename the variables in cmd/main.go, and reformat any file except those that
make generate writes.

Keep the +kubebuilder:scaffold comments in the Go code, because they mark where new code
is inserted. If a command cannot find the place for an edit, it leaves all files
unchanged, and prints what you need to add by hand.

After a command has edited your files, it runs make generate, renders the manifests and
compiles the project. If one of these steps fails or is interrupted, the command restores
your files, and says what went wrong.

If the kind exists in more than one group, the command stops without
changing any file, and asks for --group.

To undo an add, follow the manual steps in docs/projects.md#remove in Wherry's repository.`

const addKindHelp = `Add a kind with its types, controller, RBAC markers, tests, sample, role and CRD.
If the project has no kind yet, you must pass --group.

A new group does not need to have the same domain as your first group. It gets directories
of its own, as in kubebuilder's multi-group layout, such as api/auth/v1alpha1 and
internal/controller/auth. The files of your first group stay where they are.

A group's directory is usually named after the part of the group before the first dot, so
auth.acme.io gets api/auth. The command uses more parts, as in api/auth.acme, if another
group already has that directory name. It also does so if the short name is special in Go,
such as internal. The group's name in the cluster is not affected.`

const addControllerHelp = `Add a controller, with its test and role, for a built-in kind or a kind from another module.

The command knows the stable built-in kinds. For any other kind, specify the Go package
that defines its type. The command adds the package's module to your go.mod. It cannot
infer the kind's plural or scope from the package, so pass --plural
if the plural is irregular, and --namespaced=false if the kind is cluster-scoped.

Your tests need such a kind's CRD, so the command writes a placeholder CRD into
test/prerequisites. The placeholder accepts any fields. If you want the API server to
validate the objects in your tests, replace the placeholder with the real CRD.

Kinds in different groups may have the same name. In that case, the kind added later goes
into directories named after its group. For example, if your project defines an Ingress
of its own, the controller for Kubernetes' Ingress goes into internal/controller/networking.`

const addVersionHelp = `Copy the types of KIND's stored version to VERSION, and add a webhook that converts between
the versions. The command also copies the sample manifest, and appends the version to the
name of the object in the copy.`
