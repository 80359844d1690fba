// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/extension"
)

// A Call describes one call to keep's Apply, so that it can be compared with the other calls in the
// same reconcile.
//
// Apply maintains a set of children for an owner, such as a custom resource's Deployment and
// Service. It creates or updates the children that it is given (it "wants" them) and deletes the
// rest of the set (it "prunes" them).
//
// A set is identified by its owner and field owner. Two calls for the same owner therefore either
// apply the same set, in which case they may prune each other's children, or apply different sets,
// in which case they are called siblings.
type Call struct {
	Owner      Owner
	FieldOwner string // the name of the set, which is also its manager in server-side apply

	Kinds  []schema.GroupKind // the kinds in which the call prunes
	Wants  []Want             // the children that were passed to Apply
	Wanted map[Child]bool     // the same children, for lookups by kind and name

	// The remaining fields are used to determine whether two calls write to the same cluster. If they
	// don't, children with the same name are different objects.

	// Cluster is the RESTMapper of the call's client. Calls that share a mapper share a cluster.
	Cluster meta.RESTMapper

	// Client gives access to the address and the CA of the API server. It is nil if the call's
	// client does not expose them.
	Client extension.Client

	// ReadUID reads the UID of a child from this call's API server. The child may belong to another
	// call: if both calls read the same UID, they share a cluster.
	ReadUID func(context.Context, Want) (types.UID, error)

	// These lists remember the results of comparisons with earlier calls, so that the requests are not
	// repeated for every child. They need no lock, because only this call's goroutine uses them.
	otherClusterCalls []*Call // found to be for another cluster
	timedOutCalls     []*Call // reading the UIDs has timed out
}

// An Owner identifies the owner of a set of children at one generation of its spec.
type Owner struct {
	Child      // the owner's own kind and name; the type Child can name any object
	UID        types.UID
	Generation int64
}

// A Want describes one of the children that were passed to Apply.
type Want struct {
	Child
	Version string         // the API version of its kind
	Fields  map[string]any // its manifest as decoded JSON, or nil

	// Retained is set by the keep.Retain rule. The child is never pruned and outlives its owner.
	Retained bool

	// IsUnique is set by the keep.Once and keep.Initial rules. The child has values, such as a
	// generated password, that are written only on creation and could not be restored.
	IsUnique bool

	// Content is set if the child is a "holder": a Namespace or a CRD. It describes the objects that
	// Kubernetes deletes along with it.
	Content Content

	// RetainIfHolding protects a holder from garbage collection if it contains retained objects. It
	// is nil unless the child is a holder that would be deleted with the owner.
	RetainIfHolding func(context.Context) error
}

// isHolder reports whether the child is a Namespace or a CRD.
func (w Want) isHolder() bool { return w.Content != Content{} }

// isUnprotectedHolder reports whether the child is a holder that would be deleted with the owner.
func (w Want) isUnprotectedHolder() bool { return w.RetainIfHolding != nil && !w.Retained }

// hasSameSetAs reports whether c and other apply the same set.
func (c *Call) hasSameSetAs(other *Call) bool {
	return c.hasOwnerOf(other) && c.FieldOwner == other.FieldOwner
}

// isSiblingOf reports whether c and other apply different sets of the same owner.
func (c *Call) isSiblingOf(other *Call) bool {
	return c.hasOwnerOf(other) && c.FieldOwner != other.FieldOwner
}

// hasOwnerOf reports whether c and other have the same owner, in any generation. It also compares
// UIDs, because an owner in another cluster can have the same name.
func (c *Call) hasOwnerOf(other *Call) bool {
	return c.Owner.Child == other.Owner.Child && c.Owner.UID == other.Owner.UID
}

// prunedBy returns the children that c wants and other prunes. Both calls must apply the same set.
func (c *Call) prunedBy(other *Call) []Want {
	var pruned []Want
	for _, want := range c.Wants {
		if other.prunes(want) {
			pruned = append(pruned, want)
		}
	}
	return pruned
}

// prunes reports whether c deletes a child that another call has put into the same set.
func (c *Call) prunes(want Want) bool {
	if want.Retained || c.Wanted[want.Child] {
		return false
	}
	return slices.Contains(c.Kinds, want.Kind)
}
