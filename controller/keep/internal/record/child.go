// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package record

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep/internal/kinds"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/ownership"
)

// A Child is a protected child of one call, together with what was last read under its name.
type Child struct {
	ownership.ID
	Verdict Verdict // set by [Judge.SetVerdicts]

	hash  string // identifies the child in the record
	state state

	// These describe the stored object, if there is one.
	uidHash          string
	annotation       []entry // its copy of the record
	isUnowned        bool    // see IsUnowned
	isOlderThanOwner bool
	origin           PVCOrigin
}

// A state describes the stored object with a protected child's name.
type state int

const (
	unread      state = iota // the read has failed
	missing                  // there is none
	owned                    // it is the owner's
	terminating              // it is the owner's, and is being deleted
	leftover                 // its deletion began before the owner existed
	adoptable                // applying it would adopt it, and this owner has never retained it
	foreign                  // it cannot become the child
)

// A PVCOrigin says how an unowned PVC relates to the StatefulSets in its namespace. It is zero for any
// other object.
type PVCOrigin struct {
	MayBeEmpty    bool // a StatefulSet seems to have made it from a claim template
	IsOwnersClaim bool // it has the name of a claim of one of the owner's StatefulSets
}

// IsUnread reports whether it is unknown what is stored under the child's name.
func (c *Child) IsUnread() bool { return c.state == unread }

// IsMissing reports whether no object has the child's name.
func (c *Child) IsMissing() bool { return c.state == missing }

// IsAdoptable reports whether the stored object is new to the owner.
func (c *Child) IsAdoptable() bool { return c.state == adoptable }

// IsForeignPVC reports whether the child is a PVC that cannot be applied, because its name is taken.
func (c *Child) IsForeignPVC() bool {
	return c.Kind == kinds.PVC && c.state == foreign && c.Verdict != Restored
}

// isAnnotatedByOwner reports whether this very owner has written the stored object's annotation.
func (c *Child) isAnnotatedByOwner() bool {
	return slices.ContainsFunc(c.annotation, func(e entry) bool { return e.proven })
}

// IsUnowned reports whether obj shows no sign of belonging to anybody else, and is not being deleted.
func IsUnowned(owner *ownership.Owner, obj metav1.Object, stored ownership.Case) bool {
	return stored.Class == ownership.Unowned && !stored.Terminating && len(owner.Others(obj)) == 0
}

// Forget notes that what is stored under c's name is unknown.
func (c *Child) Forget() { *c = Child{ID: c.ID, hash: c.hash, state: unread} }

// Observe notes what is stored under c's name, and resets its verdict. obj is nil if nothing is.
func (r *Record) Observe(c *Child, obj metav1.Object, stored ownership.Case, origin PVCOrigin) {
	if obj == nil {
		*c = Child{ID: c.ID, hash: c.hash, state: missing}
		return
	}

	annotation := obj.GetAnnotations()[names.DataAnnotation]
	if kinds.IsCustom(c.Kind) {
		annotation = "" // a custom resource may be an owner itself, and this is its own record
	}
	*c = Child{
		ID:               c.ID,
		hash:             c.hash,
		uidHash:          names.RecordHash(string(obj.GetUID())),
		annotation:       r.key.read(annotation),
		isUnowned:        IsUnowned(r.owner, obj, stored),
		isOlderThanOwner: r.owner.Object.GetCreationTimestamp().After(obj.GetCreationTimestamp().Time),
		origin:           origin,
	}

	isOwn := stored.BelongsToOwner() || (stored.Adopts() && stored.Referenced)
	switch {
	case isOwn && stored.Terminating && r.isLeftover(c, obj):
		c.state = leftover
	case isOwn && stored.Terminating:
		c.state = terminating
	case isOwn && (stored.Referenced || !r.key.isOfAnotherOwner(annotation)):
		c.state = owned
	case isOwn || stored.Adopts():
		c.state = adoptable
	default:
		c.state = foreign
	}
}

// isLeftover reports whether the terminating object obj was deleted before the owner was created, and
// nothing suggests that the owner expects it. Somebody is then starting afresh under the same name.
func (r *Record) isLeftover(c *Child, obj metav1.Object) bool {
	ownerCreated := r.owner.Object.GetCreationTimestamp()
	wasDeletedUnderOwner := ownerCreated.Before(obj.GetDeletionTimestamp())
	isExpected := r.has(c.hash) || c.isAnnotatedByOwner()
	return !wasDeletedUnderOwner && !isExpected
}

// IsFamiliar reports whether the owner has had the observed object before. Any other observation can
// change the record or stall the owner, so it must not come from a stale cache.
func (r *Record) IsFamiliar(c *Child) bool {
	if c.state != owned {
		return false
	}
	if r.excluded[c.hash] {
		mayStall := r.isUnrecordedData(c) && len(r.passwords) > 0
		return !mayStall
	}

	// A custom resource has no annotation that could prove its entry, so a matching UID is enough.
	known := r.entries[c.hash]
	isRecorded := known.uidHash == c.uidHash && (known.proven || kinds.IsCustom(c.Kind))
	return isRecorded || c.isAnnotatedByOwner()
}
