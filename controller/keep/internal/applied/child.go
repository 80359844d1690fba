// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// A Child identifies a child object, regardless of its API version.
type Child struct {
	Kind schema.GroupKind
	Key  types.NamespacedName
}

// String names the child in messages, as in "Secret shop/password" or "Namespace shop".
func (c Child) String() string {
	if c.Key.Namespace == "" {
		return c.Kind.Kind + " " + c.Key.Name
	}
	return c.Kind.Kind + " " + c.Key.String()
}

// Content describes the objects that a "holder" contains. A holder is a Namespace or a CRD, and
// deleting it makes Kubernetes delete those objects too. For any other object, Content is zero.
type Content struct {
	Namespace string           // set for a Namespace, which holds all objects in it
	Kind      schema.GroupKind // set for a CRD, which holds all objects of its kind
}

// Has reports whether child would be deleted along with the holder of c.
func (c Content) Has(child Child) bool {
	isInNamespace := c.Namespace != "" && c.Namespace == child.Key.Namespace
	return isInNamespace || c.Kind == child.Kind
}

// Contents is the set of namespaces and kinds that a group of children belong to. To find out
// whether a holder holds any of those children, look up its Content.
type Contents map[Content]bool

// Add adds the namespace and the kind of child to the set.
func (c Contents) Add(child Child) {
	c[Content{Kind: child.Kind}] = true
	if child.Key.Namespace != "" {
		c[Content{Namespace: child.Key.Namespace}] = true
	}
}
