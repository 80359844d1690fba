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

// Child names a child in any version of its kind.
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

// Content says which objects are deleted with a Namespace or a CRD. It is zero for other kinds.
type Content struct {
	Namespace string
	Kind      schema.GroupKind
}

// Has reports whether a child is part of the content.
func (c Content) Has(child Child) bool {
	return (c.Namespace != "" && c.Namespace == child.Key.Namespace) || c.Kind == child.Kind
}

// Contents has each Content that one of some children is part of.
type Contents map[Content]bool

// Add notes the namespace and the kind of a child.
func (c Contents) Add(child Child) {
	c[Content{Kind: child.Kind}] = true
	if child.Key.Namespace != "" {
		c[Content{Namespace: child.Key.Namespace}] = true
	}
}

// Owner is an owner in one generation.
type Owner struct {
	Child
	UID        types.UID
	Generation int64
}

// Want is a child that a call wants.
type Want struct {
	Child
	Version  string
	Retained bool
	HasData  bool // its deletion destroys stored data
	IsUnique bool // it has the rule Once or Initial, so it would not be created again as it was
	Content  Content
	Fields   map[string]any // its manifest, or nil

	// RetainIfHolding is for a Namespace or CRD that the garbage collector would delete with the owner. Otherwise it is nil.
	RetainIfHolding func(context.Context) error
}

// endangers reports whether w may be deleted, and would take a retained child with it.
func (w Want) endangers(other Want) bool {
	return other.Retained && !w.Retained && w.Content.Has(other.Child)
}

// contradicts reports whether two applies would give one field different values, each time.
func (w Want) contradicts(other Want) bool {
	return !w.IsUnique && !other.IsUnique && differ(w.Fields, other.Fields)
}

// differ leaves out lists, because the server may merge their items.
func differ(ours, theirs map[string]any) bool {
	for name, our := range ours {
		their, found := theirs[name]
		switch our := our.(type) {
		case []any:
		case map[string]any:
			inner, _ := their.(map[string]any)
			if differ(our, inner) {
				return true
			}
		default:
			if found && our != their {
				return true
			}
		}
	}
	return false
}

// Call is a call of Apply.
type Call struct {
	Owner      Owner
	Cluster    meta.RESTMapper // that of the client; it tells clusters apart, and wrappers pass it on
	FieldOwner string
	Kinds      []schema.GroupKind // those that it prunes
	Wants      []Want
	Wanted     map[Child]bool // the children in Wants

	// ReadUID asks the server of this call for the UID of a child, which may be that of another call.
	ReadUID func(context.Context, Want) (types.UID, error)
	// Client is nil if the client of the call does not say which server it has.
	Client extension.Client

	// These are earlier calls, and only the goroutine of this call uses them.
	apart  []*Call // their holders are in another cluster
	silent []*Call // comparing a child with theirs has timed out
}

// ErrShared is in the error for a child that two sets want.
var ErrShared = errors.New("the child is also in the set")

// Effects are what a call has done.
type Effects struct{ Created, Deleted []Child }

// inAnyGeneration returns a call that stands for c whatever the owner's spec is.
func (c *Call) inAnyGeneration() *Call {
	all := *c
	all.Owner.Generation = -1
	return &all
}

// hasOwnerOf reports whether two calls are for one owner. In another cluster, another owner can have the same name.
func (c *Call) hasOwnerOf(other *Call) bool {
	return c.Owner.Child == other.Owner.Child && c.Owner.UID == other.Owner.UID
}

// isBeside reports whether two calls are for different sets of one owner.
func (c *Call) isBeside(other *Call) bool {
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

// conflictWith returns why a call that is beside c cannot have a child.
func (c *Call) conflictWith(ctx context.Context, call *Call, want Want) error {
	if !c.Wanted[want.Child] && !want.Retained && want.Content == (Content{}) {
		return nil
	}
	const unseen = "%s would be deleted with %s: add %s to the Kinds of the set %q, or give that %s the rule Retain too"
	for _, other := range c.Wants {
		switch {
		case other.Child == want.Child && other.Retained && want.Retained && !other.contradicts(want): // the sets write the same labels
		case other.Child == want.Child && c.sharesChild(ctx, call, other, want):
			return fmt.Errorf("%w %q: pass it to only one of the sets", ErrShared, c.FieldOwner)
		// Before a set deletes a Namespace or CRD, it looks for retained objects, but only for those of its own kinds.
		case other.endangers(want) && !slices.Contains(c.Kinds, want.Kind):
			return c.unlessApart(ctx, call, other, fmt.Errorf(unseen, "the child", other, want.Kind.Kind, c.FieldOwner, other.Kind.Kind))
		case want.endangers(other) && !slices.Contains(call.Kinds, other.Kind):
			return c.unlessApart(ctx, call, want, fmt.Errorf(unseen, other, "this child", other.Kind.Kind, call.FieldOwner, want.Kind.Kind))
		}
	}
	return nil
}

// holdersOf returns the children of c that the garbage collector would delete together with a retained child of other.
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
