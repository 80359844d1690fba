// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external

import (
	"context"
	"fmt"

	"github.com/wherry-dev/wherry/controller/keep"
)

// This file handles a resource that an object has inherited from a hand-written controller. No search
// shows it until an import has written the key, so only the ID in the status ties it to the object.

// awaitsKey reports whether the import names a resource that Known declares to be the object's already,
// and has not succeeded yet. A former observer can look the same, so this never permits a deletion.
func (r *run[O, R]) awaitsKey() bool {
	return isSafeID(r.importID) && r.importID == ask(r.ID, r.obj) &&
		!r.isObserving && !r.state().IsConfirmed() && ask(r.Known, r.obj)
}

// checkInheritedIsNotLeft keeps a deletion from ending while the inherited resource exists without the key.
func (r *run[O, R]) checkInheritedIsNotLeft(ctx context.Context) error {
	found, err := r.provider.get(ctx, r.importID)
	if err != nil {
		return fmt.Errorf("%w; to leave the resource %.100q behind, make this object retain it", err, r.importID)
	}
	if found != nil && hasID(found, r.importID) && (*found).identity().Key != r.provider.key {
		return keep.Stalled("Taken", "the resource %.100q has not been imported, so it may be somebody else's; "+
			"make this object retain it, or delete it at the provider if no other object or cluster uses it", r.importID)
	}
	return nil
}
