// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package deploy changes a real cluster for a project's make install, make deploy and make undeploy.
// Other teams use that cluster too, so each command reads what is there before it writes.
//
// # Role bindings
//
// The operator's bindings are those in the manifests whose names contain manager-rolebinding. After
// the apply, Deploy deletes each binding of such a name that the manifests lack, if it has exactly
// the same subjects and the field manager kubectl has applied it. Those of people, Helm and GitOps
// tools stay. A deployer who may not list bindings gets a note instead of these checks.
//
// If the manifests restrict the operator to RoleBindings, the same rule applies to the
// ClusterRoleBinding webhook-ca-editor-role, which lets it edit webhook configurations.
//
// # Namespaces
//
// Deploy creates each missing namespace with the annotation wherry.dev/created-by=PROJECT. In an
// existing namespace, it adds missing labels and annotations, but changes or removes only those
// that it set itself. It adds Pod Security labels only to a namespace that it created, and the
// enforce label only at creation. For an existing namespace, it prints each changed key with its
// old and new value, as well as the changes that it withheld. If any Namespace has an unknown field
// or a value of the wrong type, Deploy changes nothing.
//
// If the installer created the namespace, you can add the annotation by hand. Deploy then also
// changes values that were set by kubectl apply --server-side, no matter who ran it. The annotation
// has no effect in the manifests.
//
// Undeploy deletes a namespace last, and only if it carries the annotation and holds nothing but
// what Kubernetes and the operator leave behind: events, the default ServiceAccount, the cluster's
// CA, children of deleted objects, and the operator's Lease and webhook certificate. Otherwise, or
// if it cannot tell, it prints the command that would delete the namespace, and succeeds. In that
// case the Lease and the certificate remain as well.
package deploy
