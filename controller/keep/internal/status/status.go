// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"context"
	"errors"
	"fmt"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/internal/ownstatus"
	"github.com/wherry-dev/wherry/controller/internal/unfinished"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
	"github.com/wherry-dev/wherry/controller/keep/internal/running"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/extension"
)

// Run implements keep.Status. It is not generic, so that a binary contains this code only once.
func Run(ctx context.Context, c client.Client, obj client.Object, work workFunc) (reconcile.Result, error) {
	call, err := newStatusCall(c, obj)
	if err != nil {
		return reconcile.Result{}, err
	}

	// With builder.IgnoreOwnStatus, ctx carries a filter that recognizes the controller's own status
	// writes. work may write the status too, so group its writes with the final one. TrackReads can
	// then tell whether the reconcile as a whole changed only messages.
	endBatch := ownstatus.For(ctx, obj).BeginBatch()
	defer endBatch()

	done := call.runWork(ctx, work)

	// Skip the write if the object has lost its last finalizer and is gone. Also skip it during
	// shutdown, when the error is usually just the cancellation and says nothing about the object.
	if call.isGone() || running.IsStopping(ctx) {
		return forController(ctx, done.result, done.failure)
	}

	result := call.reportToController(ctx, done)

	call.setConditions(ctx, done)
	postponedBy, writeErr := call.write(ctx)
	if writeErr != nil {
		call.correctStaleReady(ctx, done.state, writeErr)
		return forController(ctx, result, retriedError(done.failure, writeErr))
	}

	// If the rate limit postponed a new message, another reconcile has to write it. Returning a
	// terminal error would prevent that reconcile, so postpone the error until the message is
	// written.
	if postponedBy > 0 && !done.willBeRetried() {
		return requeueWithin(result, postponedBy), nil
	}
	return forController(ctx, result, done.failure)
}

// reportToController passes the outcome of the reconcile to the controller's statistics and debug
// page. It returns the reconciler's result, adding a RequeueAfter if the object is waiting and
// needs to be polled.
func (s *statusCall) reportToController(ctx context.Context, done workResult) reconcile.Result {
	// The controller counts the objects that are waiting, stalled or failing. A reconcile.Result has
	// no field for that, so the condition is passed through ctx.
	unfinished.NoteCondition(ctx, done.state.Condition)
	if !done.isWaiting() {
		return done.result
	}

	showWait(ctx, done.state)
	return requeueForWait(ctx, s.client, s.obj, done.result, done.returnedErr, done.state.Poll, s.before.conditions)
}

// showWait lists the object as waiting on the debug page.
func showWait(ctx context.Context, state outcome.State) {
	if observer, ok := ctx.Value(client.WriteObserverKey{}).(extension.WaitObserver); ok {
		observer.ObserveWait(state.Reason, state.Message)
	}
}

// forController builds the return values of Status. A controller ignores a RequeueAfter that comes
// with an error, so in that case the delay is passed through ctx instead.
func forController(ctx context.Context, result reconcile.Result, err error) (reconcile.Result, error) {
	if err == nil {
		return result, nil
	}
	unfinished.RetryWithin(ctx, result.RequeueAfter)
	return reconcile.Result{Priority: result.Priority}, err
}

// retriedError returns the error for a reconcile whose status write failed with writeErr. It
// includes the reconciler's own error, workErr, if there is one. The result is never terminal,
// because the reconcile must be retried to get the status written.
func retriedError(workErr, writeErr error) error {
	switch {
	case workErr == nil:
		return writeErr
	case controller.Terminal.Matches(workErr):
		// Include only the text, because wrapping a terminal error would prevent the retry.
		return fmt.Errorf("%w (after: %s)", writeErr, workErr.Error())
	}
	return errors.Join(workErr, writeErr)
}
