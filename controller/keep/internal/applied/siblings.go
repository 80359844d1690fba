// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// This file compares siblings, which are Apply calls for different sets with the same owner.
// Siblings never prune each other's children, but they can conflict in two ways:
//
//   - Both want the same child, so each would relabel it as its own on every reconcile.
//   - One wants a holder (a Namespace or CRD) and the other wants a retained child inside it. That
//     child must never be deleted, but Kubernetes would delete it along with the holder.
//
// Neither is a conflict if the calls write to different clusters. This is checked last, because it
// can require API requests.

// ErrShared is wrapped by the error for a child that two sets want.
var ErrShared = errors.New("the child is also in the set")

// siblings is a pair of calls for different sets of one owner, in the order in which they began.
type siblings struct{ earlier, later *Call }

// check returns an error if a child of the later call conflicts with a child of the earlier one.
// The caller reports the error for laterChild, so the message does not repeat that name.
func (s siblings) check(ctx context.Context, laterChild Want) error {
	// Skip the search for the majority of children, which can't be involved in either conflict.
	mayConflict := s.earlier.Wanted[laterChild.Child] || laterChild.Retained || laterChild.isHolder()
	if !mayConflict {
		return nil
	}

	for _, earlierChild := range s.earlier.Wants {
		if err := s.checkShared(ctx, earlierChild, laterChild); err != nil {
			return err
		}

		// The earlier call has the holder, and the later call retains a child inside it.
		if s.earlier.wouldDeleteAlong(earlierChild, laterChild) {
			lossErr := fmt.Errorf("the child would be deleted with %s: %s",
				earlierChild, s.earlier.howToProtect(earlierChild, laterChild))
			return s.confirmLoss(ctx, earlierChild, lossErr)
		}

		// The reverse: the later call has the holder of a child that the earlier call retains.
		if s.later.wouldDeleteAlong(laterChild, earlierChild) {
			lossErr := fmt.Errorf("%s would be deleted with this child: %s",
				earlierChild, s.later.howToProtect(laterChild, earlierChild))
			return s.confirmLoss(ctx, laterChild, lossErr)
		}
	}
	return nil
}

// confirmLoss checks whether deleting holder would really destroy the other call's retained child.
// It returns lossErr, which describes that loss, unless the calls target different clusters.
func (s siblings) confirmLoss(ctx context.Context, holder Want, lossErr error) error {
	if shareMapper(s.earlier, s.later) {
		return lossErr
	}
	if knownToBeApart(s.earlier, s.later) {
		return nil
	}

	relation, err := s.compareClusters(ctx, holder)
	switch relation {
	case apartByConfig:
		// Remember that the clusters differ, so that we don't compare them again for other holders and
		// Calls.End skips this pair of calls.
		s.later.otherClusterCalls = append(s.later.otherClusterCalls, s.earlier)
		return nil
	case apartByHolder:
		// This result applies only to this holder, so don't remember it. Other holders must still be
		// compared, and Calls.End must still protect them.
		return nil
	case unknownCluster:
		return fmt.Errorf("%w (if the sets are in different clusters, both clients must be able to get %s: %w)", lossErr, holder, err)
	default:
		return lossErr
	}
}

// checkShared returns an error that wraps ErrShared if the two children are the same object, and
// the two sets would keep overwriting each other's changes to it.
func (s siblings) checkShared(ctx context.Context, earlierChild, laterChild Want) error {
	if earlierChild.Child != laterChild.Child || areCompatible(earlierChild, laterChild) {
		return nil
	}

	if !shareMapper(s.earlier, s.later) {
		// The calls may write to different clusters, where equal names are common and harmless. Finding
		// out takes requests, so do it only if data is at stake: one call retains the child, and the
		// other would undo that protection.
		dataAtStake := earlierChild.Retained != laterChild.Retained
		timedOutBefore := slices.Contains(s.later.timedOutCalls, s.earlier)
		if !dataAtStake || timedOutBefore {
			return nil
		}

		reads := s.readUIDs(ctx, earlierChild, laterChild)
		if reads.timedOut {
			s.later.timedOutCalls = append(s.later.timedOutCalls, s.earlier)
		}
		if !reads.foundOneObject() {
			return nil
		}
	}
	return fmt.Errorf("%w %q: pass it to only one of the sets", ErrShared, s.earlier.FieldOwner)
}

// areCompatible reports whether two sets can apply a and b to one object without overwriting each
// other forever.
func areCompatible(a, b Want) bool {
	// Different sets write the same labels only if the child is retained.
	if !a.Retained || !b.Retained {
		return false
	}

	// Values that are written only on creation, such as generated passwords, are allowed to differ.
	hasCreationOnlyValues := a.IsUnique || b.IsUnique
	if hasCreationOnlyValues {
		return true
	}
	return !differ(a.Fields, b.Fields)
}

// differ reports whether two manifests set the same field to different values.
func differ(ours, theirs map[string]any) bool {
	for name, ourValue := range ours {
		theirValue, found := theirs[name]
		switch ourValue := ourValue.(type) {
		case []any:
			// Different lists need not conflict, because the server may merge their items.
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

// wouldDeleteAlong reports whether pruning holder from c's set would delete child, which belongs to
// a sibling, even though it is retained.
func (c *Call) wouldDeleteAlong(holder, child Want) bool {
	if !child.Retained || holder.Retained {
		return false
	}

	// Before a set prunes a holder, it looks for retained objects inside it and spares the holder if
	// it finds any. But it searches only its own Kinds, so it overlooks a child of another kind.
	return holder.Content.Has(child.Child) && !slices.Contains(c.Kinds, child.Kind)
}

// howToProtect returns the advice for a child for which wouldDeleteAlong is true.
func (c *Call) howToProtect(holder, child Want) string {
	return fmt.Sprintf("add %s to the Kinds of the set %q, or give that %s the rule Retain too",
		child.Kind.Kind, c.FieldOwner, holder.Kind.Kind)
}

// holdersOf returns the holders of c whose garbage collection would also delete a retained child of
// sibling.
func (c *Call) holdersOf(sibling *Call) []Want {
	hasRetainedChild := Contents{}
	for _, want := range sibling.Wants {
		if want.Retained {
			hasRetainedChild.Add(want.Child)
		}
	}

	var holders []Want
	for _, want := range c.Wants {
		if want.isUnprotectedHolder() && hasRetainedChild[want.Content] {
			holders = append(holders, want)
		}
	}
	return holders
}
