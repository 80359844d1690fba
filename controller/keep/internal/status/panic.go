// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"context"
	"errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/keep/internal/running"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// errPanicked supplies the message of the Ready condition after a panic.
var errPanicked = errors.New("the reconciler has panicked: the operator's log has the stack")

// reportPanic sets Ready to False when the function passed to Status panics, so that the object
// does not keep looking healthy. It runs while the panic is still propagating, so it can only log
// its own errors.
func reportPanic(reconcileCtx context.Context, c client.Client, obj client.Object) {
	if running.IsStopping(reconcileCtx) {
		return
	}

	ctx, cancel := writeContext(reconcileCtx)
	defer cancel()

	if err := storePanic(ctx, c, obj); client.IgnoreNotFound(err) != nil {
		log.FromContext(ctx).Error(err, "Could not report a panic in the status")
	}
}

// storePanic reports errPanicked in the conditions of the stored object, without writing any of the
// status changes that the reconciler made in obj.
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

	// A panic is reported like an ordinary error, so run Status again with a function that just fails.
	fail := func(context.Context) (reconcile.Result, error) { return reconcile.Result{}, errPanicked }
	_, err = Run(ctx, c, stored, fail)

	// After a successful write, Run returns errPanicked itself. Don't use errors.Is, which
	// would also match the joined error from a failed write.
	if err == errPanicked {
		return nil
	}
	return err
}
