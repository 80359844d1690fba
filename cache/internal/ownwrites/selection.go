// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownwrites

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// A Selection describes the objects that a read or write is about, in terms that an API server can
// evaluate. Fields that are not set select everything.
type Selection struct {
	Namespace, Name string
	Labels          labels.Selector

	key string // see Key
}

// One selects a single object. The namespace is empty for a cluster-scoped kind.
func One(namespace, name string) Selection {
	s := Selection{Namespace: namespace, Name: name, key: name}
	if namespace != "" {
		s.key = namespace + "/" + name
	}
	return s
}

// OfKey selects the object under a key of the store.
func OfKey(key string) Selection {
	if namespace, name, namespaced := strings.Cut(key, "/"); namespaced {
		return One(namespace, name)
	}
	return One("", key)
}

// Key returns the store's key for a selection created by [One], and "" for any other.
func (s Selection) Key() string { return s.key }

// IsSingle reports whether [One] created the selection. Any other selection is a set of objects.
func (s Selection) IsSingle() bool { return s.key != "" }

// overlaps reports whether an object could ever be in both selections. It ignores labels, because
// they can change.
func (s Selection) overlaps(other Selection) bool {
	agree := func(a, b string) bool { return a == b || a == "" || b == "" }
	return agree(s.Namespace, other.Namespace) && agree(s.Name, other.Name)
}

// covers reports whether s is certain to include every object of other. Label selectors are
// compared only by their text.
func (s Selection) covers(other Selection) bool {
	if !s.hasName(other.Namespace, other.Name) {
		return false
	}
	if s.Labels == nil {
		return true
	}
	return other.Labels != nil && s.Labels.String() == other.Labels.String()
}

// hasName reports whether an object with the given namespace and name can be in s, ignoring labels.
func (s Selection) hasName(namespace, name string) bool {
	admitsNamespace := s.Namespace == "" || s.Namespace == namespace
	admitsName := s.Name == "" || s.Name == name
	return admitsNamespace && admitsName
}

// has reports whether s selects obj.
func (s Selection) has(obj metav1.Object) bool {
	return s.hasName(obj.GetNamespace(), obj.GetName()) && (s.Labels == nil || s.Labels.Matches(labels.Set(obj.GetLabels())))
}

// ValidLabels returns selector without the requirements that an API server would reject, or nil if
// none remain. This is needed before sending a cached List to the server, because the cache also
// accepts keys and values that are not valid in a label.
func ValidLabels(selector labels.Selector) labels.Selector {
	requirements, _ := selector.Requirements()
	valid := slices.DeleteFunc(slices.Clone(requirements), func(r labels.Requirement) bool {
		_, err := labels.NewRequirement(r.Key(), r.Operator(), r.ValuesUnsorted())
		return err != nil
	})
	if len(valid) == 0 {
		return nil
	}
	return labels.NewSelector().Add(valid...)
}
