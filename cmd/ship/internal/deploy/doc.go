// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package deploy changes a real cluster for a project's make install, deploy, undeploy and uninstall.
// Other teams use that cluster too, so each command reads what is there before it writes. If the
// deployer may not read something, a note says which check had to do without it.
//
// # Other tools
//
// An object belongs to Helm, Argo CD, Flux or OLM if it has that tool's label or annotation (see
// claims.go), unless the manifests set the same one. Argo CD's CRDs have neither, and are recognized
// by its field manager. A command that finds such an object among those of the manifests changes
// nothing. There are two exceptions: Namespaces, which are described below, and CRDs. Deploy and
// Install use another tool's CRD if applying their own would not change its spec, and Undeploy and
// Uninstall skip it. What helm uninstall has kept belongs to nobody, which the commands find out from
// Helm's Secrets or ConfigMaps.
//
// # Other operators
//
// Undeploy and Uninstall delete no CRD that another operator needs. They recognize that operator by a
// binding whose name contains manager-rolebinding, and whose service account exists. Either the
// binding has the name of this operator's, or its role may write the status of the CRD's kind, or it
// has the project's name with a prefix or suffix and its role names that kind.
//
// # Children
//
// Uninstall leaves the children of the deleted objects to Kubernetes' garbage collector. That takes up
// to about half a minute to learn of a new CRD, so uninstalling sooner can leave children behind.
//
// # Webhook configurations
//
// Deploy and Undeploy delete the configurations PROJECT-defaulting and PROJECT-validation if the
// manifests lack them, the field manager kubectl has applied them, and all their webhooks call the
// operator's namespace.
//
// # Role bindings
//
// The operator's bindings are those in the manifests whose names contain manager-rolebinding. After
// the apply, Deploy deletes each binding of such a name that the manifests lack, if it has exactly
// the same subjects and the field manager kubectl has applied it. Those of people, Helm and GitOps
// tools stay. For a deployer who may not list bindings, they are read by name: the ClusterRoleBinding,
// and the RoleBindings in the namespaces of the manifests and of the running --watch-namespaces flag.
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
// Undeploy deletes a namespace last, and only if it carries the annotation, belongs to no other tool,
// and holds nothing but what Kubernetes and the operator leave behind: events, the default
// ServiceAccount, the cluster's CA, children of deleted objects, and the operator's Lease and webhook
// certificate. Otherwise, or if it cannot tell, it prints the command that would delete the
// namespace, and succeeds. In that case the Lease and the certificate remain as well.
//
// # Refusals
//
// The commands change nothing in these cases, among others:
//
//   - Deploy refuses if the API server rejects an object in a dry run, which cannot check objects
//     that need a new namespace, CRD or role.
//   - Undeploy refuses while custom resources exist.
//   - Deploy, Undeploy and Uninstall refuse if one of the operator's role bindings belongs to
//     another installation, or if an object other than a CRD or Namespace belongs to another tool.
//   - Undeploy and Uninstall refuse if another installation of the operator shares the CRDs,
//     ClusterRoles or webhook configurations. Deploy and Install overwrite such shared objects.
//   - Deploy and Install refuse if a CRD belongs to another tool and differs from their own.
package deploy
