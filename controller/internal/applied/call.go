// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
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

// Owner is an owner in one generation.
type Owner struct {
	Child
	UID        types.UID
	Generation int64
}

// Want is a child that a call wants.
type Want struct {
	Child
	Retained bool
	HasData  bool // its kind stores data
	IsUnique bool // it has the rule Once or Initial, so it would not be created again as it was
	Content  Content
	Fields   map[string]any // its manifest, or nil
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
	FieldOwner string
	Kinds      []schema.GroupKind // those that it prunes
	Wants      []Want
	Wanted     map[Child]bool // the children in Wants
}

// ErrShared is in the error for a child that two sets want.
var ErrShared = errors.New("the child is also in the set")

// Effects are what a call has done.
type Effects struct{ Applied, Created, Deleted []Child }

// inAnyGeneration returns a call that stands for c whatever the owner's spec is.
func (c *Call) inAnyGeneration() *Call {
	all := *c
	all.Owner.Generation = -1
	return &all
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

// conflictWith returns why a call cannot have a child beside c, which is for another set of the same owner.
func (c *Call) conflictWith(want Want) error {
	if !c.Wanted[want.Child] && !want.Retained && want.Content == (Content{}) {
		return nil
	}
	for _, other := range c.Wants {
		switch {
		case other.Child == want.Child && other.Retained && want.Retained && !other.contradicts(want): // the sets write the same labels
		case other.Child == want.Child:
			return fmt.Errorf("%w %q: pass it to only one of the sets", ErrShared, c.FieldOwner)
		case want.Retained && !other.Retained && other.Content.Has(want.Child):
			return fmt.Errorf("the child would be deleted with %s in the set %q: give that the rule Retain too", other, c.FieldOwner)
		case other.Retained && !want.Retained && want.Content.Has(other.Child):
			return fmt.Errorf("%s in the set %q would be deleted with this child: give it the rule Retain too", other, c.FieldOwner)
		}
	}
	return nil
}
