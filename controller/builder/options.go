// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/internal/ownstatus"
	"github.com/wherry-dev/wherry/controller/predicate"
)

// ForOption is an option for For.
type ForOption interface {
	ApplyToFor(*ForInput)
}

// OwnsOption is an option for Owns.
type OwnsOption interface {
	ApplyToOwns(*OwnsInput)
}

// WatchesOption is an option for Watches.
type WatchesOption interface {
	ApplyToWatches(untypedWatchesInput)
}

// ForInput has the arguments of For.
type ForInput struct {
	object     client.Object
	predicates []predicate.Predicate
	projection projection
	ownStatus  *ownstatus.Filter // nil without IgnoreOwnStatus
}

// OwnsInput has the arguments of one call of Owns.
type OwnsInput struct {
	object     client.Object
	predicates []predicate.Predicate
	projection projection
	everyOwner bool
	optional   bool
}

// WatchesInput has the arguments of one call of Watches.
type WatchesInput[request comparable] struct {
	object     client.Object
	handler    handler.TypedEventHandler[client.Object, request]
	predicates []predicate.Predicate
	projection projection
	optional   bool
}

// untypedWatchesInput has the settings that a WatchesOption can change. It does
// not depend on the type of the keys.
type untypedWatchesInput interface {
	addPredicates([]predicate.Predicate)
	setProjection(projection)
	setOptional()
}

func (w *WatchesInput[request]) addPredicates(ps []predicate.Predicate) {
	w.predicates = append(w.predicates, ps...)
}

func (w *WatchesInput[request]) setProjection(f projection) { w.projection = f }

func (w *WatchesInput[request]) setOptional() { w.optional = true }

// Predicates filter the events of one watch. They are checked in order.
type Predicates struct {
	predicates []predicate.Predicate
}

// WithPredicates adds predicates to For, Owns or Watches. If it is given twice,
// the predicates of both apply.
func WithPredicates(predicates ...predicate.Predicate) Predicates {
	return Predicates{predicates: predicates}
}

var (
	_ ForOption     = Predicates{}
	_ OwnsOption    = Predicates{}
	_ WatchesOption = Predicates{}
)

// ApplyToFor implements ForOption.
func (w Predicates) ApplyToFor(opts *ForInput) {
	opts.predicates = append(opts.predicates, w.predicates...)
}

// ApplyToOwns implements OwnsOption.
func (w Predicates) ApplyToOwns(opts *OwnsInput) {
	opts.predicates = append(opts.predicates, w.predicates...)
}

// ApplyToWatches implements WatchesOption.
func (w Predicates) ApplyToWatches(opts untypedWatchesInput) {
	opts.addPredicates(w.predicates)
}

// projection says whether a watch gets complete objects or only their metadata.
type projection uint8

const (
	asObject projection = iota
	asMetadata
)

// projectAs is the option that sets the projection of a watch.
type projectAs projection

// OnlyMetadata watches the kind as *metav1.PartialObjectMetadata: labels,
// annotations, owner references and so on, but neither spec nor status.
var OnlyMetadata = projectAs(asMetadata)

var (
	_ ForOption     = OnlyMetadata
	_ OwnsOption    = OnlyMetadata
	_ WatchesOption = OnlyMetadata
)

// ApplyToFor implements ForOption.
func (p projectAs) ApplyToFor(opts *ForInput) { opts.projection = projection(p) }

// ApplyToOwns implements OwnsOption.
func (p projectAs) ApplyToOwns(opts *OwnsInput) { opts.projection = projection(p) }

// ApplyToWatches implements WatchesOption.
func (p projectAs) ApplyToWatches(opts untypedWatchesInput) { opts.setProjection(projection(p)) }

// matchEveryOwner is the type of MatchEveryOwner.
type matchEveryOwner struct{}

// MatchEveryOwner makes Owns add every owner of the reconciled kind to the
// queue, not only the one that is the object's controller.
var MatchEveryOwner = &matchEveryOwner{}

var _ OwnsOption = MatchEveryOwner

// ApplyToOwns implements OwnsOption.
func (*matchEveryOwner) ApplyToOwns(opts *OwnsInput) { opts.everyOwner = true }

// optional is the type of Optional.
type optional struct{}

// Optional lets the controller run while the kind given to Owns or Watches is
// not installed; see [source.OptionalKind]. Call IndexField for the kind after
// Complete or Build.
//
// While the kind is missing, a read fails with an error for which meta.IsNoMatchError is true. With
// TrackReads, the controller repeats such a reconcile after the installation. Without it, return
// RequeueAfter.
var Optional = optional{}

// ApplyToOwns implements OwnsOption.
func (optional) ApplyToOwns(opts *OwnsInput) { opts.optional = true }

// ApplyToWatches implements WatchesOption.
func (optional) ApplyToWatches(opts untypedWatchesInput) { opts.setOptional() }
