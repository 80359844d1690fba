// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"bytes"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/internal/manifest/workload"
)

// mentionsWatchFlag reports whether any Go file in the project contains the name of the
// --watch-namespaces flag. If the user has removed the flag, the operator would fail to start when
// the chart passed it.
func mentionsWatchFlag(project fs.FS) (found bool) {
	// Read errors are ignored, because an unreadable file is not compiled into the operator either.
	_ = fs.WalkDir(project, ".", func(path string, entry fs.DirEntry, err error) error {
		isSubdirectory := err == nil && entry.IsDir() && path != "."
		if isSubdirectory && (path == "vendor" || strings.HasPrefix(entry.Name(), ".")) {
			return fs.SkipDir
		}

		if !found && strings.HasSuffix(path, ".go") {
			text, _ := fs.ReadFile(project, path)
			found = bytes.Contains(text, []byte(`"watch-namespaces"`))
		}
		return nil
	})
	return found
}

// watched returns the comma-separated namespaces that the installer restricts the operator to, or
// "" if there is no restriction. If the flag is repeated, the last value wins.
func (in *installer) watched() string {
	return workload.Flag(in.container, workload.WatchFlag)
}

// whyNotNamespaced explains why the chart cannot restrict the operator to the namespaces in the
// watchNamespaces value, and what the user can do about it. It returns "" if the chart can.
func (in *installer) whyNotNamespaced() string {
	if in.watched() != "" {
		return "the chart's manifests already set --watch-namespaces. Leave the value empty, or generate the chart with a different CONFIG."
	}

	for _, crd := range in.ofKind(crdKind) {
		if textAt(crd.Object, "spec", "scope") == "Cluster" {
			return fmt.Sprintf("%s is cluster-scoped, and a Role cannot grant access to it. Leave the value empty.", crd.GetName())
		}
	}

	for _, role := range in.ofKind("ClusterRole") {
		if role.Object["aggregationRule"] != nil {
			return fmt.Sprintf("%s is aggregated, which Roles do not support. Leave the value empty, or list its rules explicitly.", describe(role))
		}
	}

	if !in.hasWatchFlag {
		return "the operator has no --watch-namespaces flag. Run wherry add namespaces to add it, and rebuild the image and the chart."
	}

	for _, o := range in.webhooks() {
		if !hasCertManager(o) {
			return fmt.Sprintf("an operator with only Roles cannot inject its webhook CA into %s. "+
				"Use a chart from make chart CONFIG=config/cert-manager.", describe(o))
		}
	}
	return ""
}

// namespacedRoles returns the Roles and RoleBindings that replace the installer's ClusterRoles and
// ClusterRoleBindings when watchNamespaces is set. If a returned object has no namespace, the
// templates create a copy of it in each watched namespace.
func (in *installer) namespacedRoles() (objects []*object) {
	if in.whyNotNamespaced() != "" {
		return nil
	}

	roles := map[string]*object{} // by the name of the ClusterRole
	for _, clusterRole := range in.ofKind("ClusterRole") {
		role := in.demote(clusterRole, "Role")
		if rules, ok := role.Object["rules"].([]any); ok {
			role.Object["rules"] = in.rulesForRole(rules)
		}

		roles[clusterRole.GetName()] = role
		// A Role without rules is needed only if a binding refers to it.
		if len(find(role.Object, "rules")) > 0 || in.binds(clusterRole) {
			objects = append(objects, role)
		}
	}

	for _, clusterBinding := range in.ofKind("ClusterRoleBinding") {
		binding := in.demote(clusterBinding, "RoleBinding")
		if role, found := replacementRole(binding, roles); found {
			setRoleRef(binding, role)
		}
		objects = append(objects, binding)
	}

	// An existing RoleBinding may refer to a replaced ClusterRole too. It then needs the Role in
	// its own namespace, and the updated binding supersedes the installer's.
	for _, binding := range in.ofKind("RoleBinding") {
		role, found := replacementRole(binding, roles)
		if !found {
			continue
		}

		role, binding = role.DeepCopy(), binding.DeepCopy()
		role.SetNamespace(binding.GetNamespace())
		setRoleRef(binding, role)
		objects = append(objects, role, binding)
	}
	return objects
}

// rulesForRole returns the rules of a ClusterRole that belong in the Role that replaces it. It also
// removes the cluster-scoped reviews from them, unless the operator grants permissions itself.
func (in *installer) rulesForRole(rules []any) []any {
	keepReviews := in.grantsRights()

	kept := []any{} // not nil, which would be written as null
	for _, item := range rules {
		rule, _ := item.(fields)
		if rule["nonResourceURLs"] != nil {
			continue // the API server rejects these in a Role
		}

		isNeeded := true
		if !keepReviews {
			isNeeded = removeReviews(rule)
		}
		if isNeeded {
			kept = append(kept, item)
		}
	}
	return kept
}

// replacementRole returns the Role that replaces the ClusterRole of binding. roles is keyed by
// ClusterRole name. There is no replacement if binding refers to a Role, or to a ClusterRole
// outside the installer, such as view.
func replacementRole(binding *object, roles map[string]*object) (role *object, found bool) {
	if textAt(binding.Object, "roleRef", "kind") != "ClusterRole" {
		return nil, false
	}
	role, found = roles[textAt(binding.Object, "roleRef", "name")]
	return role, found
}

// setRoleRef points binding at role.
func setRoleRef(binding, role *object) {
	for _, ref := range find(binding.Object, "roleRef") {
		ref["kind"], ref["name"] = "Role", role.GetName()
	}
}

// binds reports whether any ClusterRoleBinding in the installer refers to role.
func (in *installer) binds(role *object) bool {
	return slices.ContainsFunc(in.ofKind("ClusterRoleBinding"), func(binding *object) bool {
		return textAt(binding.Object, "roleRef", "name") == role.GetName()
	})
}

// demote returns a copy of the cluster-scoped object o as the given namespaced kind. The name gets
// a suffix if the installer already has an object of that kind and name.
func (in *installer) demote(o *object, kind string) *object {
	o = o.DeepCopy()
	o.SetKind(kind)
	o.SetNamespace("")
	for slices.ContainsFunc(in.ofKind(kind), func(other *object) bool { return other.GetName() == o.GetName() }) {
		o.SetName(o.GetName() + "-watched")
	}
	return o
}
