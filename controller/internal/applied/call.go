// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/extension"
)

// A Child identifies a child object, regardless of its API version.
type Child struct {
	Kind schema.GroupKind
	Key  types.NamespacedName
}

func (c Child) String() string {
	if c.Key.Namespace == "" {
		return c.Kind.Kind + " " + c.Key.Name
	}
	return c.Kind.Kind + " " + c.Key.String()
}

// Content describes the objects that Kubernetes deletes along with a Namespace or a CRD: those in
// the namespace, or those of the kind. The Namespace or CRD is called their holder. For any other
// object, Content is zero.
type Content struct {
	Namespace string
	Kind      schema.GroupKind
}

// Has reports whether a child is part of the content.
func (c Content) Has(child Child) bool {
	return (c.Namespace != "" && c.Namespace == child.Key.Namespace) || c.Kind == child.Kind
}

// Contents is the set of the namespaces and kinds that a group of children belong to.
type Contents map[Content]bool

// Add adds the namespace and the kind of child to the set.
func (c Contents) Add(child Child) {
	c[Content{Kind: child.Kind}] = true
	if child.Key.Namespace != "" {
		c[Content{Namespace: child.Key.Namespace}] = true
	}
}

// An Owner identifies the owner of a set of children at one generation of its spec.
type Owner struct {
	Child      // the owner's own kind and name
	UID        types.UID
	Generation int64
}

// A Want describes one of the desired children that were passed to Apply.
type Want struct {
	Child
	Version  string
	Retained bool // it has the rule Retain, so it must not be deleted
	HasData  bool // its deletion destroys stored data
	IsUnique bool // it has the rule Once or Initial, so it would not be created again as it was
	Content  Content
	Fields   map[string]any // its manifest, or nil

	// RetainIfHolding protects a holder from garbage collection if it contains retained objects. It
	// is nil unless the child is a Namespace or CRD that would be deleted with the owner.
	RetainIfHolding func(context.Context) error
}

// endangers reports whether other is retained, but would be lost because its holder w is not.
func (w Want) endangers(other Want) bool {
	return other.Retained && !w.Retained && w.Content.Has(other.Child)
}

// contradicts reports whether w and other would overwrite each other's value of a field in every
// reconcile.
func (w Want) contradicts(other Want) bool {
	return !w.IsUnique && !other.IsUnique && differ(w.Fields, other.Fields)
}

// differ reports whether two manifests set the same field to different values. It ignores lists,
// because the server may merge their items.
func differ(ours, theirs map[string]any) bool {
	for name, ourValue := range ours {
		theirValue, found := theirs[name]
		switch ourValue := ourValue.(type) {
		case []any:
		case map[string]any:
			inner, _ := theirValue.(map[string]any)
			if differ(ourValue, inner) {
				return true
			}
		default:
			if found && ourValue != theirValue {
				return true
			}
		}
	}
	return false
}

// A Call describes one call of Apply. Calls with the same owner and field owner apply the same set
// of children.
type Call struct {
	Owner      Owner
	Cluster    meta.RESTMapper // the client's mapper, which stands for its cluster
	FieldOwner string
	Kinds      []schema.GroupKind // the kinds in which the call prunes unwanted children
	Wants      []Want
	Wanted     map[Child]bool // the children in Wants

	// ReadUID reads the UID of a child from this call's API server. The child may belong to another
	// call.
	ReadUID func(context.Context, Want) (types.UID, error)

	// Client gives access to the client's config. It is nil if the client does not expose that.
	Client extension.Client

	// These fields cache the results of comparisons with earlier calls. Only the goroutine of this
	// call uses them.
	otherClusterCalls []*Call // calls that were found to be for another cluster
	timedOutCalls     []*Call // calls for which comparing a child has timed out
}

// ErrShared is wrapped by the error for a child that two sets want.
var ErrShared = errors.New("the child is also in the set")

// Effects lists the children that a call has created and deleted.
type Effects struct{ Created, Deleted []Child }

// inAnyGeneration returns a copy of c with a placeholder for the owner's generation. A loop that is
// recorded for this copy stays known when the owner's spec changes.
func (c *Call) inAnyGeneration() *Call {
	clone := *c
	clone.Owner.Generation = -1
	return &clone
}

// hasOwnerOf reports whether c and other have the same owner. It also compares UIDs, because an
// owner in another cluster can have the same name.
func (c *Call) hasOwnerOf(other *Call) bool {
	return c.Owner.Child == other.Owner.Child && c.Owner.UID == other.Owner.UID
}

// isSiblingOf reports whether c and other apply different sets of the same owner.
func (c *Call) isSiblingOf(other *Call) bool {
	return c.hasOwnerOf(other) && c.FieldOwner != other.FieldOwner
}

// prunedBy returns the children of c that other deletes.
func (c *Call) prunedBy(other *Call) (pruned []Want) {
	for _, want := range c.Wants {
		if !want.Retained && !other.Wanted[want.Child] && slices.Contains(other.Kinds, want.Kind) {
			pruned = append(pruned, want)
		}
	}
	return pruned
}

// conflictWith returns an error if want, a child of call, conflicts with the earlier sibling call
// c. That is so if both sets have the child, or if a holder in one set would take a retained child
// of the other set with it.
func (c *Call) conflictWith(ctx context.Context, call *Call, want Want) error {
	if !c.Wanted[want.Child] && !want.Retained && want.Content == (Content{}) {
		return nil
	}

	const lossFormat = "%s would be deleted with %s: add %s to the Kinds of the set %q, or give that %s the rule Retain too"
	for _, other := range c.Wants {
		switch {
		case other.Child == want.Child && other.Retained && want.Retained && !other.contradicts(want):
			// Two sets can share a retained child, because they write the same labels on it.
		case other.Child == want.Child && c.sharesChild(ctx, call, other, want):
			return fmt.Errorf("%w %q: pass it to only one of the sets", ErrShared, c.FieldOwner)

			// Before a set deletes a holder, it checks for retained objects inside, but only for
			// the kinds in its own Kinds.
		case other.endangers(want) && !slices.Contains(c.Kinds, want.Kind):
			return c.unlessApart(ctx, call, other,
				fmt.Errorf(lossFormat, "the child", other, want.Kind.Kind, c.FieldOwner, other.Kind.Kind))
		case want.endangers(other) && !slices.Contains(call.Kinds, other.Kind):
			return c.unlessApart(ctx, call, want,
				fmt.Errorf(lossFormat, other, "this child", other.Kind.Kind, call.FieldOwner, want.Kind.Kind))
		}
	}
	return nil
}

// holdersOf returns the Namespaces and CRDs of c whose garbage collection would also delete a
// retained child of other.
func (c *Call) holdersOf(other *Call) (holders []Want) {
	retained := Contents{}
	for _, want := range other.Wants {
		if want.Retained {
			retained.Add(want.Child)
		}
	}

	for _, want := range c.Wants {
		if want.RetainIfHolding != nil && !want.Retained && retained[want.Content] {
			holders = append(holders, want)
		}
	}
	return holders
}
