// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

import (
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
)

// inUse is what this process remembers about the calls of keep.FinalizerUsing. The finalizers alone
// cannot show which Secret a user needs, because a copy of a Secret carries them too, and a shared one
// names no user. A label on the user won't do either, because operators copy labels into selectors and
// pod templates.
//
// It is global because the reconciles of all users share it with the controller of ReleaseAbandoned.
var inUse = memory{references: newReferences(), protections: newProtections(), cleanups: newCleanups()}

type memory struct {
	references  *references  // which objects each user has asked for, to tell them from unused copies
	protections *protections // which objects are protected for each user, to count the users of a shared finalizer
	cleanups    cleanups     // whose cleanup has succeeded
}

// maxDependencies bounds the size of references and protections, which would otherwise leak an entry
// for every user that disappears without running its cleanup.
const maxDependencies = 1 << 16

// A dependencyID is the key of all entries in inUse. It identifies the finalizer that one user (such as
// a Database) puts on the objects of one kind that it uses (such as Secrets).
type dependencyID struct {
	user            types.UID
	usedByFinalizer string
	usedKind        schema.GroupKind
}

// recallProtection returns what is known to be protected for the user in the namespace of d.used.
func (d *dependency) recallProtection() protection {
	return inUse.protections.get(d.id, d.used.GetNamespace())
}

// recallHistory returns what earlier reconciles have shown about the user and d.used.
func (d *dependency) recallHistory() usedHistory {
	remembered := d.recallProtection()
	return usedHistory{
		lastReference: inUse.references.last(d.id, d.used),
		sharing:       remembered.sharing(d.sharedFinalizerOn(d.used).id()),
		hasNoPrevious: remembered.isComplete,
	}
}

// rememberAsNewIfUnknown is for a live user without a cleanup finalizer. Unless something else is known,
// it records that nothing is protected for the user, which saves a search for previous objects. It
// returns what is remembered afterwards.
func (d *dependency) rememberAsNewIfUnknown() protection {
	return inUse.protections.setIfUnknown(d.id, d.used.GetNamespace(), protection{isComplete: true})
}

// rememberNoUsedObjectIfUnknown records that the user relies on no shared finalizer, unless something
// else is known. An unknown user would keep the shared finalizers of all Secrets in place.
func (d *dependency) rememberNoUsedObjectIfUnknown() {
	inUse.protections.setIfUnknown(d.id, d.used.GetNamespace(), protection{})
}

// rememberSwitchHasBegun records that the user has turned to d.used, and no longer needs its previous
// objects, which may still have its finalizer.
func (d *dependency) rememberSwitchHasBegun() {
	d.forgetReference()
	inUse.protections.set(d.id, d.used.GetNamespace(), d.protectionOfUsed())
}

// rememberUsedIsProtected records that the user needs d.used. previous lists the other objects that may
// still be protected for the user.
func (d *dependency) rememberUsedIsProtected(previous []client.Object) {
	current := d.protectionOfUsed()
	current.isComplete = len(previous) == 0
	inUse.protections.set(d.id, d.used.GetNamespace(), current)
}

// rememberOnlyUsedIsProtected records that the user needs d.used, and has released all previous objects.
func (d *dependency) rememberOnlyUsedIsProtected() { d.rememberUsedIsProtected(nil) }

// rememberUsedIsInUse is like rememberOnlyUsedIsProtected, but also records that the user's current
// generation refers to d.used, which allows ReleaseAbandoned to release copies of it.
func (d *dependency) rememberUsedIsInUse() {
	d.rememberOnlyUsedIsProtected()
	inUse.references.note(d.id, d.user.GetGeneration(), d.used)
}

// protectionOfUsed describes how d.used is protected. Without the used-by finalizer, the user counts as
// relying on the shared one even if that is absent, because d.used may be stale.
func (d *dependency) protectionOfUsed() protection {
	return protection{object: d.sharedFinalizerOn(d.used).id(), isShared: !d.hasUsedByFinalizer(d.used)}
}

// forgetReference makes it unknown which object the user refers to, so that none counts as an unused copy.
func (d *dependency) forgetReference() { inUse.references.forget(d.id) }

func (d *dependency) rememberCleanupSuccess() { inUse.cleanups.noteSuccess(d.id) }

// recallsCleanupSuccess reports whether the cleanup has succeeded, and the finalizer has yet to be removed.
func (d *dependency) recallsCleanupSuccess() bool { return inUse.cleanups.of(d.id) == cleanupSucceeded }

// rememberUserIsLeaving records that the user needs no object any more, but may not have released them yet.
func (d *dependency) rememberUserIsLeaving() {
	inUse.protections.set(d.id, d.used.GetNamespace(), protection{})
}

// forgetUser is for a user that is gone, or is terminating and no longer has its cleanup finalizer.
func (d *dependency) forgetUser() {
	inUse.protections.forget(d.id)
	inUse.cleanups.noteFinalizerRemoved(d.id)
}
