// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"
	"errors"
	"fmt"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// errPanicked is the message of Ready after a panic.
var errPanicked = errors.New("the reconciler has panicked: the operator's log has the stack")

// reportPanic sets Ready to False after the function passed to Status has panicked. Because the
// panic is still propagating, a failure here can only be logged.
func reportPanic(reconcileCtx context.Context, c client.Client, obj client.Object) {
	if isStopping(reconcileCtx) {
		return
	}

	ctx, cancel := writeContext(reconcileCtx)
	defer cancel()

	if err := storePanic(ctx, c, obj); client.IgnoreNotFound(err) != nil {
		log.FromContext(ctx).Error(err, "Could not report a panic in the status")
	}
}

// storePanic writes the conditions for errPanicked, and no other field of the status.
func storePanic(ctx context.Context, c client.Client, obj client.Object) error {
	// Start from the stored object, because the status in obj may be incomplete. For example, the
	// reconciler may have cleared an ID that it was about to set again.
	stored, err := storedObject(ctx, c, obj)
	if err != nil {
		return err
	}
	if stored.GetUID() != obj.GetUID() || stored.GetGeneration() != obj.GetGeneration() {
		return nil // another object or a newer spec might not cause the panic
	}

	// A panic gets the same conditions as an error, so run Status with a function that only fails.
	fail := func(context.Context) (reconcile.Result, error) { return reconcile.Result{}, errPanicked }
	_, err = withStatus(ctx, c, stored, fail)

	// After a successful write, withStatus returns errPanicked itself. Don't use errors.Is, which
	// would also match the joined error from a failed write.
	if err == errPanicked {
		return nil
	}
	return err
}

// replaceNilPointer returns err unchanged, unless it is a nil pointer whose Error method panics, in
// which case it returns an error that names the type.
func replaceNilPointer(err error) error {
	isNilPointer := err != nil && apiutil.IsNil(err)
	if isNilPointer && fmt.Sprint(err) == "<nil>" { // fmt prints that if Error panics
		return fmt.Errorf("the function passed to keep.Status returned a nil %T as its error: return a plain nil", err)
	}
	return err
}
