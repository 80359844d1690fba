// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/reads"
)

// Children describes a set of objects that an owner controls. It has no state, so one value serves all owners.
type Children struct {
	// FieldOwner is the field manager of the children, and the name of the set. It is required. Do not change it later: the
	// fields and children of the old name would stay.
	FieldOwner string

	// Kinds has an empty list for each kind that the set can contain or has ever contained. Only these kinds are pruned.
	Kinds []client.ObjectList

	// KeepGoing applies the other children after one has failed, and prunes too. The errors are joined. In ApplyStages, a failed
	// child still holds back the later stages, and with them the pruning.
	KeepGoing bool

	// Anywhere allows an owner in a namespace to have children that are cluster-scoped or in other namespaces. They cannot have an
	// owner reference, so call Delete in a Finalizer, and watch them with TrackReads. All Kinds are listed in all namespaces.
	Anywhere bool
}

// Apply makes desired the children of owner. It applies them in order, with a controller reference and the labels
// wherry.dev/children and wherry.dev/owner, and fills them with the server's answer. Then it deletes the other children of the set.
// The first error ends the call. With gives a child other rules.
//
// The children are typed or unstructured objects that were newly built, not read. Their status is left out, and so are
// nulls, zero values with omitempty, and the ttlSecondsAfterFinished of a Job. The first apply to an existing child removes the
// fields that FieldOwner has written with Create, Update or Patch and that are not desired, except finalizers and owner references.
//
// Apply takes back the orphaned or restored children of an earlier owner with the same kind and name, and an object whose only
// owner is this one. It neither changes nor deletes any other object: it returns a Stalled error with the reason NameTaken. For a
// child that cannot be applied as it is, the reason is Refused. An owner that is being deleted gets new children only from the
// clean-up of Finalizer; otherwise the error is Waiting, with the reason Deleting. If a desired child is being deleted, Apply does
// all its work and then returns Waiting, with the reason ChildDeleting.
func (ch Children) Apply(ctx context.Context, c client.Client, owner client.Object, desired ...client.Object) error {
	return ch.apply(ctx, c, owner, [][]client.Object{desired})
}

// ApplyStages is Apply in steps. It applies a stage only while all children of the earlier stages are Ready, and otherwise returns
// the error of Ready. The later children are then neither changed, filled nor deleted. After the last stage it prunes, and returns
// Ready for that stage.
func (ch Children) ApplyStages(ctx context.Context, c client.Client, owner client.Object, stages ...[]client.Object) error {
	err := ch.apply(ctx, c, owner, stages)
	if err != nil || len(stages) == 0 {
		return err
	}
	return Ready(stages[len(stages)-1]...)
}

// Delete deletes all children of the set except the retained ones, and returns Waiting until they are gone. It is meant for the
// clean-up of Finalizer. If the owner is deleted with the policy orphan, the children in its namespace stay. Of the others, only
// claims, volumes, namespaces and CRDs stay, and only if there is an orphaned child that shows the policy.
//
// If the spec decides whether a child has the rule Retain, pass the children as you would to Apply. Those with that rule are then
// kept even if no Apply has seen the rule yet, unless the policy is foreground: then the garbage collector may come first. The other
// children are ignored.
func (ch Children) Delete(ctx context.Context, c client.Client, owner client.Object, children ...client.Object) error {
	s, err := ch.setOf(c, owner)
	if err != nil {
		return fmt.Errorf("delete children: %w", err)
	}
	err = s.protectBeforeDeletion(ctx, children)
	if err != nil {
		return err
	}
	kept, err := s.orphanedData(ctx)
	if err != nil {
		return err
	}
	left, err := s.prune(ctx, kept)
	if err == nil && len(left) > 0 {
		left, err = s.prune(ctx, kept) // most children are gone at once
	}
	if err == nil && len(left) > 0 {
		return Waiting("ChildDeleting", "%s is being deleted", left[0])
	}
	return err
}

func (ch Children) apply(ctx context.Context, c client.Client, owner client.Object, desired [][]client.Object) error {
	s, err := ch.setOf(c, owner)
	if err != nil {
		return fmt.Errorf("apply children: %w", err)
	}
	ctx = reads.OfChildren(ctx)
	p, err := s.newPlan(ctx, desired)
	if err != nil {
		return err
	}
	// A stage that fails or waits must not leave data unprotected.
	unprotected := s.forEach(ctx, p.children, s.protect)
	if s.endsCall(unprotected) {
		return unprotected
	}
	return join(unprotected, s.applyPlan(ctx, p))
}

func (s *set) applyPlan(ctx context.Context, p *plan) error {
	for _, stage := range p.earlier {
		err := s.forEach(ctx, stage, s.apply)
		if err == nil {
			err = Ready(objectsOf(stage)...)
		}
		if err != nil {
			return err
		}
	}
	failed := s.forEach(ctx, p.last, s.apply)
	if s.endsCall(failed) {
		return failed
	}
	_, err := s.prune(ctx, p.wanted)
	if failed != nil || err != nil {
		return join(failed, err)
	}
	if i := slices.IndexFunc(p.last, (*child).isBeingDeleted); i >= 0 {
		return Waiting("ChildDeleting", "%s is being deleted, and is created again when it is gone", p.last[i].identity)
	}
	return nil
}

// forEach calls do for the children, in order, and names them in its errors.
func (s *set) forEach(ctx context.Context, children []*child, do func(context.Context, *child) error) error {
	var failures []error
	for _, ch := range children {
		err := do(ctx, ch)
		if err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", ch.identity, err))
		}
		if s.endsCall(err) {
			break
		}
	}
	return join(failures...)
}

// endsCall reports whether nothing more is done after err.
func (s *set) endsCall(err error) bool { return err != nil && !s.KeepGoing }

// join is errors.Join, but returns a single error as it is.
func join(errs ...error) error {
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(errs) == 1 {
		return errs[0]
	}
	return errors.Join(errs...)
}
