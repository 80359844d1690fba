// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/status"
)

// SaveStatus writes obj's status immediately and fills in obj from the server's response. A nil
// error means that obj was up to date and its status is now stored.
//
// Use it before an action that must not be repeated, such as taking a snapshot. First set a note: a
// status field or condition that says that the action is about to start. Then call SaveStatus, and
// proceed only if it returns nil. If a later reconcile finds the note but no result, it must first
// check whether the action took place. To create a resource at a provider, use [External] instead.
//
// SaveStatus stores either the whole status or nothing. If the CRD is older than the operator, the
// server may drop a field. SaveStatus detects this with a dry run, resets obj to the stored object,
// and returns [Stalled] with the reason Refused. The fix is to install the current CRD.
//
// For this reason, don't use SaveStatus to store the result of an action: if it stores nothing, the
// result is lost and every retry repeats the action. Instead, set the result in obj and leave the
// write to [Status], which stores whichever fields the CRD has.
//
// SaveStatus fails with a conflict if the object has changed since it was read, and with NotFound
// if it is gone. After any other error the note is still in obj, and Status would write it. If the
// note would wrongly mark the action as done, remove it before you return the error.
//
// SaveStatus sets no conditions, so it also works outside Status, for any typed or unstructured
// object whose kind has the status subresource. For objects that Status accepts, it repairs
// conditions that the CRD rejects, just as Status does. Because a repair rewrites an invalid reason
// or an overlong message, a later reconcile would miss a note kept there and repeat the action.
// Keep the note in a dedicated field or in a valid condition.
//
// If the note is the object's first condition, set Ready=False along with it, or the object no
// longer holds back its parent's later stages. Status takes a Ready=False that SaveStatus has stored
// for progress, and still reports Ready=True if the work then returns nil.
func SaveStatus(ctx context.Context, c client.Client, obj client.Object) error {
	return status.Save(ctx, c, obj)
}
