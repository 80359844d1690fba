// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

import (
	"context"
	"errors"
	"fmt"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/controllerutil"
)

// Using implements keep.FinalizerUsing and keep.External.FinalizerUsing. It is like Finalizer, but for
// a cleanup that needs a second object. For example, dropping a Database (the user) needs the password
// in a Secret (the used object). Deleting their namespace deletes both at once, so the Secret needs a
// finalizer too, or it would be gone before the cleanup runs. The steps are:
//
//	while the Database is live:
//	  1. Add the finalizer called name to the Database.
//	  2. Add a finalizer to the Secret.
//	once the Database is terminating:
//	  3. Run the cleanup.
//	  4. Remove the Secret's finalizer.
//	  5. Remove the Database's finalizer.
//
// The Database's finalizer comes first and goes last, so that whichever step fails, the Database is
// still around to be reconciled, and to release the Secret.
//
// The caller sets the namespace and name of used, and Using reads the object into it. done tells the
// reconciler to stop. It is false only if the user is live and both finalizers are in place.
func Using(
	ctx context.Context, c client.Client, user client.Object, name string, used client.Object, work Work,
) (done bool, err error) {
	if apiutil.IsNil(user) || apiutil.IsNil(used) || work.Run == nil {
		return true, errors.New("keep.FinalizerUsing needs an object, the object that it uses, and a function that cleans up")
	}

	d, err := newDependency(c, user, name, used)
	if err != nil {
		return true, fmt.Errorf("keep.FinalizerUsing: %w", err)
	}

	if user.GetDeletionTimestamp() != nil {
		return true, d.reconcileTerminatingUser(ctx, work)
	}
	return d.reconcileLiveUser(ctx, work)
}

// Work is the cleanup that needs the used object.
type Work struct {
	// Run performs the cleanup.
	Run func() error

	// MayLeak reports whether skipping Run could leave something behind. Only keep.External knows what
	// its cleanup would delete, so MayLeak is nil if Run is the program's own function.
	MayLeak func() bool

	// HowToGiveUp returns the end of a status message, which tells a person how to end a deletion
	// without Run. It is set together with MayLeak.
	HowToGiveUp func() string
}

// isExternal reports whether Run comes from keep.External, rather than from the program.
func (w Work) isExternal() bool { return w.MayLeak != nil }

// isNeeded reports whether a deletion must wait if Run cannot be called. The program's own function
// may do anything, so it is always needed.
func (w Work) isNeeded() bool { return !w.isExternal() || w.MayLeak() }

// reconcileLiveUser takes steps 1 and 2. Its results are those of Using.
func (d *dependency) reconcileLiveUser(ctx context.Context, work Work) (done bool, err error) {
	if !controllerutil.ContainsFinalizer(d.user, d.cleanupFinalizer) {
		if err := d.checkBeforeAddingFinalizer(ctx, work); err != nil {
			return true, err
		}
	}

	// Step 1. For a live object, Finalizer only adds the finalizer, and never runs the cleanup.
	isUserGone, err := Finalizer(ctx, d.client, d.user, d.cleanupFinalizer, work.Run)
	if err != nil {
		return true, err
	}
	if isUserGone {
		d.forgetUser()
		return true, nil
	}

	// Step 2.
	if err := d.protectUsed(ctx); err != nil {
		return true, err
	}
	return false, nil
}

// checkBeforeAddingFinalizer returns an error if the user should not get its finalizer yet, because
// the used object is unavailable. Nothing can have been created without that object, so if its name
// is misspelled, a finalizer would do nothing but block the user's deletion.
func (d *dependency) checkBeforeAddingFinalizer(ctx context.Context, work Work) error {
	remembered := d.rememberAsNewIfUnknown()
	if remembered.hasObject() {
		// The user has had a used object, and may have created something with it. It has merely lost its
		// finalizer, as with kubectl replace, and must get it back.
		return nil
	}
	if work.isExternal() {
		// The finalizer is harmless, because keep.External blocks a deletion only if a resource may leak.
		return nil
	}

	_, err := d.checkUsed(ctx)
	return err
}

// reconcileTerminatingUser takes steps 3 to 5, unless an earlier reconcile has completed them.
func (d *dependency) reconcileTerminatingUser(ctx context.Context, work Work) error {
	// Even if this cleanup is over, the program expects the used object to be filled in, because the
	// cleanup for another of its finalizers may need it.
	if !controllerutil.ContainsFinalizer(d.user, d.cleanupFinalizer) {
		if err := d.readUsedForOtherCleanups(ctx, work); err != nil {
			return err
		}
	}

	// If the user still has its finalizer, Finalizer calls this function for steps 3 and 4, and then
	// takes step 5.
	_, err := Finalizer(ctx, d.client, d.user, d.cleanupFinalizer, func() error {
		err := d.cleanUpAndRelease(ctx, work)
		if err != nil {
			d.reconcileWhenUsedChanges(ctx) // someone may be about to correct a wrong password
		}
		return err
	})
	if err != nil {
		return err
	}

	d.forgetUser()
	return nil
}
