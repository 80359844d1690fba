// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package names

import (
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
)

// This file builds and parses the finalizer that FinalizerUsing adds. When a Database's cleanup
// needs a Secret, we call the Database the user and the Secret the used object. The finalizer goes
// on the Secret and names the Database, so that people and ReleaseAbandoned can tell what blocks
// the deletion of the Secret:
//
//	NAME.NAMESPACE.wherry.dev/used-by-KIND-USER-PURPOSE
//
// USER is a hash of the user's group, kind, namespace and name. The UID is left out, because a
// backup restores the finalizer but not the UID. PURPOSE is a hash of the user's own finalizer.
//
// Only the first few users get such a finalizer. Further users with the same kind, namespace and
// purpose share this one, in which GROUP is a hash of their group and kind:
//
//	NAMESPACE.wherry.dev/in-use-by-KIND-GROUP-PURPOSE
const (
	usedBy  = "/used-by-"
	inUseBy = "/in-use-by-"

	// maxKind is the room for one of these two and KIND, given 63 characters after the slash.
	maxKind = 46
)

// UsedBy returns the finalizer of one user. purpose is a [ShortHash] of the user's own finalizer,
// whose cleanup needs the used object.
func UsedBy(kind schema.GroupKind, user types.NamespacedName, purpose string) string {
	prefix := user.Name + "." + domainOf(user.Namespace)
	if len(validation.IsDNS1123Subdomain(prefix)) > 0 {
		// The name is too long or has invalid characters, so only the hash identifies the user.
		prefix = domain
	}
	return finalizer(prefix, usedBy, kind.Kind, kind.String()+" "+user.String(), purpose)
}

// IsUsedBy reports whether a finalizer was made by UsedBy.
func IsUsedBy(finalizer string) bool { return strings.Contains(finalizer, domain+usedBy) }

// UserOf is the inverse of UsedBy: it extracts the user's name and namespace from finalizer. found
// is false unless UsedBy made the finalizer for a user of the given kind and could fit the name
// into it.
func UserOf(finalizer string, kind schema.GroupKind) (user types.NamespacedName, found bool) {
	prefix, _, found := strings.Cut(finalizer, "."+domain+"/")
	if !found {
		return types.NamespacedName{}, false
	}

	// "a.b" is either the cluster-scoped user "a.b", or the user "a" in the namespace "b". Only the
	// right one reproduces the hash.
	candidates := []types.NamespacedName{{Name: prefix}}
	if name, namespace, found := strings.CutLast(prefix, "."); found {
		candidates = append(candidates, types.NamespacedName{Name: name, Namespace: namespace})
	}
	for _, user := range candidates {
		if strings.HasPrefix(finalizer, UsedBy(kind, user, "")) {
			return user, true
		}
	}
	return types.NamespacedName{}, false
}

// A UserGroup identifies the users that can share a finalizer.
type UserGroup struct {
	Kind      schema.GroupVersionKind
	Namespace string
	Purpose   string // as for UsedBy
}

// Finalizer returns the finalizer that the users share.
func (g UserGroup) Finalizer() string {
	return finalizer(domainOf(g.Namespace), inUseBy, g.Kind.Kind, g.Kind.GroupKind().String(), g.Purpose)
}

// GroupOf is the inverse of UserGroup.Finalizer. found is false unless finalizer is shared by users
// of the given kind.
func GroupOf(finalizer string, kind schema.GroupVersionKind) (group UserGroup, found bool) {
	namespace, _, _ := strings.Cut(finalizer, domain+"/")
	purpose := finalizer[strings.LastIndex(finalizer, "-")+1:]

	group = UserGroup{Kind: kind, Namespace: strings.TrimSuffix(namespace, "."), Purpose: purpose}
	return group, group.Finalizer() == finalizer
}

func domainOf(namespace string) string { return strings.TrimPrefix(namespace+"."+domain, ".") }

// finalizer joins the parts of either finalizer, with a hash of users for USER or GROUP.
func finalizer(prefix, form, kind, users, purpose string) string {
	kind = strings.ToLower(kind)
	kind = kind[:min(len(kind), maxKind-len(form))]
	return prefix + form + kind + "-" + ShortHash(users) + "-" + purpose
}
