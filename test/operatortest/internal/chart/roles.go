// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"bytes"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// mentionsWatchFlag reports whether a Go file of a project has the name of the flag. Older projects lack it, and their
// operator would not start with it.
func mentionsWatchFlag(project fs.FS) (found bool) {
	_ = fs.WalkDir(project, ".", func(path string, entry fs.DirEntry, err error) error { // what cannot be read is not compiled either
		if err == nil && entry.IsDir() && path != "." && (path == "vendor" || strings.HasPrefix(entry.Name(), ".")) {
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

// watched returns the namespaces that the installer restricts the operator to, with commas between them.
func (in *installer) watched() (list string) {
	args, _, _ := unstructured.NestedStringSlice(in.container, "args")
	for _, arg := range args {
		if value, ok := strings.CutPrefix(arg, watchFlag); ok {
			list = value
		}
	}
	return list
}

// whyNotNamespaced returns why the operator cannot work with Roles alone, and what to do. It returns "" if it can.
func (in *installer) whyNotNamespaced() string {
	if in.watched() != "" {
		return "the chart's manifests already name the namespaces. Leave the value empty, or make the chart with another CONFIG."
	}
	for _, crd := range in.ofKind(crdKind) {
		if textAt(crd.Object, "spec", "scope") == "Cluster" {
			return fmt.Sprintf("%s is cluster-scoped, and a Role gives no rights to such objects. Leave the value empty.", crd.GetName())
		}
	}
	for _, role := range in.ofKind("ClusterRole") {
		if role.Object["aggregationRule"] != nil {
			return fmt.Sprintf("%s is aggregated, which a Role cannot be. Leave the value empty, or list the rules in that role.", describe(role))
		}
	}
	if !in.canWatch {
		return "the operator has no flag --watch-namespaces. Run wherry add namespaces, which adds it, and make the image and the chart again."
	}
	for _, o := range in.webhooks() {
		if !hasCertManager(o) {
			return fmt.Sprintf("an operator with only Roles cannot write the CA of its webhooks into %s. "+
				"Use a chart from make chart CONFIG=config/cert-manager.", describe(o))
		}
	}
	return ""
}

// namespacedRoles returns the objects that take the place of the installer's ClusterRoles and ClusterRoleBindings. Those without
// a namespace are for each watched namespace. The others take the place of the RoleBindings that refer to these ClusterRoles.
func (in *installer) namespacedRoles() (all []*object) {
	if in.whyNotNamespaced() != "" {
		return nil
	}
	roles := map[string]*object{} // by the name of the ClusterRole
	for _, clusterRole := range in.ofKind("ClusterRole") {
		role := in.demote(clusterRole, "Role")
		if rules, ok := role.Object["rules"].([]any); ok { // the API server refuses a Role with URLs
			role.Object["rules"] = slices.DeleteFunc(rules, func(rule any) bool {
				f, _ := rule.(fields)
				return f["nonResourceURLs"] != nil || !in.grantsRights() && !removeReviews(f)
			})
		}
		roles[clusterRole.GetName()] = role
		if len(find(role.Object, "rules")) > 0 || in.binds(clusterRole) {
			all = append(all, role)
		}
	}
	// rebind makes a binding refer to the Role for its ClusterRole, and returns that Role. A ClusterRole of others, such as view, stays.
	rebind := func(binding *object) *object {
		for _, ref := range find(binding.Object, "roleRef") {
			if role := roles[textAt(ref, "name")]; role != nil && ref["kind"] == "ClusterRole" {
				ref["kind"], ref["name"] = "Role", role.GetName()
				return role.DeepCopy()
			}
		}
		return nil
	}
	for _, clusterBinding := range in.ofKind("ClusterRoleBinding") {
		binding := in.demote(clusterBinding, "RoleBinding")
		rebind(binding)
		all = append(all, binding)
	}
	for _, binding := range in.ofKind("RoleBinding") {
		binding = binding.DeepCopy()
		if role := rebind(binding); role != nil {
			role.SetNamespace(binding.GetNamespace())
			all = append(all, role, binding)
		}
	}
	return all
}

// binds reports whether a ClusterRoleBinding of the installer refers to a ClusterRole.
func (in *installer) binds(role *object) bool {
	return slices.ContainsFunc(in.ofKind("ClusterRoleBinding"), func(binding *object) bool {
		return textAt(binding.Object, "roleRef", "name") == role.GetName()
	})
}

// demote returns a copy of a cluster-scoped object with another kind, under a name that the installer does not use for that kind.
func (in *installer) demote(o *object, kind string) *object {
	o = o.DeepCopy()
	o.SetKind(kind)
	o.SetNamespace("")
	for slices.ContainsFunc(in.ofKind(kind), func(other *object) bool { return other.GetName() == o.GetName() }) {
		o.SetName(o.GetName() + "-watched")
	}
	return o
}
