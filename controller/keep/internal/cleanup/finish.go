// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

import (
	"context"
	"slices"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/keep/internal/live"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/running"
	"github.com/wherry-dev/wherry/internal/denial"
	"github.com/wherry-dev/wherry/internal/restmapping"
)

// This file handles the deletion of an object whose cleanup depends on another one. For example,
// dropping a Database (d.user) needs the password in a Secret (d.used). A finalizer has kept the Secret
// from being deleted: either a "used-by" finalizer that names this Database, or a "shared" one that
// stands for many. Once the Database is terminating, cleanUpAndRelease takes these steps:
//
//  1. Read the Secret. If it does not exist, fall back to one that the Database used before.
//  2. Run the cleanup. Without any Secret, wait for one, unless there is nothing to clean up.
//  3. Record the success in an annotation on the Database.
//  4. Release the Secret, and any previous ones, by removing the finalizer.
//
// The caller then removes the Database's own finalizer. If that fails, the next reconcile starts again
// at step 1, and the released Secret may be gone by then. Step 3 keeps it from waiting forever.
//
// The methods named remember, recall and forget send no requests. They use the process's memory of
// which Secret each Database needs, which saves searches, and is empty after a restart.

// cleanUpAndRelease takes steps 1 to 4.
func (d *dependency) cleanUpAndRelease(ctx context.Context, work Work) error {
	// The cleanup may use a different object than the last reconcile did, so keep.ReleaseAbandoned must
	// no longer release the others as unused copies.
	d.forgetReference()

	found, err := d.findObjectsForCleanup(ctx) // step 1
	if err != nil {
		return err
	}
	if err := d.cleanUpIfPossible(ctx, work, found.usedExists); err != nil { // steps 2 and 3
		return err
	}

	// Step 4. Stop counting as a user before release looks for other users. Otherwise, two that leave
	// together would each leave the shared finalizer to the other.
	d.rememberUserIsLeaving()
	if found.usedExists {
		return d.release(ctx, append(found.previous, d.used))
	}
	return d.release(ctx, found.previous)
}

// cleanupObjects is the result of step 1.
type cleanupObjects struct {
	usedExists bool            // d.used has been filled in with an object for the cleanup
	previous   []client.Object // the other objects that step 4 must release
}

// findObjectsForCleanup takes step 1.
func (d *dependency) findObjectsForCleanup(ctx context.Context) (cleanupObjects, error) {
	remembered := d.recallProtection()
	exists, err := d.readIntoUsed(ctx, d.used.GetName())
	if err != nil {
		return cleanupObjects{}, err
	}
	if !exists {
		return d.fallBackToPrevious(ctx, remembered.object.name)
	}

	// After a restart, nothing is remembered, but the used-by finalizer shows that a search is needless,
	// because an object gets that finalizer only after all previous ones have lost it.
	var previous []client.Object
	if remembered.isKnown || !d.hasUsedByFinalizer(d.used) {
		previous, err = d.findPrevious(ctx)
		if err != nil {
			return cleanupObjects{}, err
		}
	}

	// The cleanup may take many reconciles, and other users must leave the shared finalizer until then.
	d.rememberUsedIsProtected(previous)
	return cleanupObjects{usedExists: true, previous: previous}, nil
}

// fallBackToPrevious handles a user that names an object that does not exist, as after a bad edit. It
// reads the object that the user named before into d.used, if there is one. lastUsed is the name of that
// object if this process remembers it, and otherwise empty.
func (d *dependency) fallBackToPrevious(ctx context.Context, lastUsed string) (cleanupObjects, error) {
	previous, err := d.listPrevious(ctx)
	if err != nil {
		return cleanupObjects{}, err
	}
	d.rememberNoUsedObjectIfUnknown() // or the user would count as relying on every shared finalizer

	// A shared finalizer alone is no evidence, because that Secret may belong to another account.
	var candidates []client.Object
	for _, obj := range previous {
		if d.hasUsedByFinalizer(obj) || obj.GetName() == lastUsed {
			candidates = append(candidates, obj)
		}
	}
	if len(candidates) == 0 {
		return cleanupObjects{previous: previous}, nil
	}

	// A copy of a Secret carries its finalizers too, and the original is usually the oldest.
	oldest := slices.MinFunc(candidates, compareCreationTimes)
	log.FromContext(ctx).Info("The clean-up uses the oldest object with its finalizer, because the named one does not exist",
		"kind", d.usedKind.Kind, "missing", d.used.GetName(), "used", oldest.GetName())
	exists, err := d.readIntoUsed(ctx, oldest.GetName())
	if err != nil {
		return cleanupObjects{}, err
	}

	others := slices.DeleteFunc(previous, func(obj client.Object) bool { return obj == oldest })
	return cleanupObjects{usedExists: exists, previous: others}, nil
}

func compareCreationTimes(a, b client.Object) int {
	return a.GetCreationTimestamp().Compare(b.GetCreationTimestamp().Time)
}

// readIntoUsed overwrites d.used, which is where the program's cleanup looks, with the object of the
// given name. It bypasses the cache, because a stale NotFound would skip the cleanup.
func (d *dependency) readIntoUsed(ctx context.Context, name string) (exists bool, err error) {
	if !isValidName(name) {
		return false, nil
	}
	d.used.SetName(name)
	err = restmapping.WithoutFalseNotFound(ctx, d.client, d.used, live.Get(ctx, d.client, d.used))
	return err == nil, client.IgnoreNotFound(err)
}

// cleanUpIfPossible takes steps 2 and 3. It returns nil if the used objects can be released.
func (d *dependency) cleanUpIfPossible(ctx context.Context, work Work, usedExists bool) error {
	// A cleanup that needs two Secrets is written as one keep.FinalizerUsing call inside another, so it
	// cannot run either if the Secret of an earlier call in this reconcile is missing.
	missingEarlier := running.For(ctx, d.user).Finalizers.FirstMissing()

	state := cleanupState{
		hasSucceeded:     d.hasCleanedUpAnnotation() || d.recallsCleanupSuccess(),
		usedExists:       usedExists,
		isEarlierMissing: missingEarlier != nil,
		isNeeded:         work.isNeeded(),
	}
	switch state.nextAction() {
	case actionCleanUp:
		return d.cleanUpAndRecord(ctx, work)
	case actionWait:
		if usedExists {
			return d.stallForEarlierCall(missingEarlier, work)
		}
		return d.stallForMissingUsed(ctx, work)
	case actionSkip:
		log.FromContext(ctx).Info("Skipped the clean-up, because what it uses does not exist",
			"kind", d.usedKind.Kind, "used", d.used.GetName())
		return nil
	default: // the cleanup has succeeded in an earlier reconcile
		return nil
	}
}

// cleanUpAndRecord runs the cleanup. It records the success only if a later reconcile would otherwise
// wait for a missing used object, which it does only for a cleanup that is needed.
func (d *dependency) cleanUpAndRecord(ctx context.Context, work Work) error {
	// Ask beforehand too. The answer depends on a condition that the cleanup can change without storing
	// it, so the next reconcile may see either value.
	wasNeeded := work.isNeeded()
	if err := work.Run(); err != nil {
		return err
	}
	if wasNeeded || work.isNeeded() {
		return d.recordSuccess(ctx)
	}
	return nil
}

// recordSuccess takes step 3. It also remembers the success, in case the annotation is denied or overwritten.
func (d *dependency) recordSuccess(ctx context.Context) error {
	key, value := d.cleanedUpAnnotation()
	err := live.Annotate(ctx, d.client, d.user, key, value)
	switch {
	case denial.IsGone(err):
		// The user has vanished in the meantime, but the used object must still be released.
	case live.IsDenied(err):
		log.FromContext(ctx).Info("An annotation was denied, so the end of the clean-up is recorded only in memory", "cause", err.Error())
	case err != nil:
		return err
	}

	d.rememberCleanupSuccess()
	return nil
}

// cleanedUpAnnotation returns the annotation of step 3. Its value depends on the user's UID, so that a
// copy of the user does not skip its own cleanup.
func (d *dependency) cleanedUpAnnotation() (key, value string) {
	return names.CleanedUpAnnotation(d.cleanupFinalizer), names.CleanedUpValue(d.user.GetUID())
}

func (d *dependency) hasCleanedUpAnnotation() bool {
	key, value := d.cleanedUpAnnotation()
	return d.user.GetAnnotations()[key] == value
}
