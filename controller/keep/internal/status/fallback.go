// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/keep/internal/conditions"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
)

// This file keeps Ready=True from going stale when the status cannot be written.
//
// One bad field makes the API server reject the whole status, on every retry. An object that was
// ready would then show Ready=True forever, although its reconciles fail. So Status writes a
// fallback: the status that is already stored, with Ready changed to False.
//
// The fallback has a cost. A reconciler may set a field, such as a failure time, only when it sees
// the object leave Ready=True. After the fallback, no retry sees that transition, so the field is
// lost. To limit this, the whole status is retried both before and after the fallback.

// correctStaleReady handles a failed status write. state is the outcome that the write was meant to
// report, and writeErr is its error. If the server is left showing Ready=True for an object that is
// no longer ready, and the content of the status may have caused the failure, it writes the
// fallback.
//
// It only logs its own errors, because Status returns writeErr anyway and the next reconcile tries
// again.
func (s *statusCall) correctStaleReady(ctx context.Context, state outcome.State, writeErr error) {
	if !s.leavesStaleReady(state) {
		return
	}

	// 1. Repeat the write, because the failure may be temporary. An invalid status is not sent
	// again, because it would fail in the same way.
	if conditions.MayBeCausedByStatus(ctx, writeErr) && !apierrors.IsInvalid(writeErr) {
		_, writeErr = s.write(ctx)
	}
	blame := conditions.BlameOf(ctx, writeErr)
	if blame == conditions.NotTheStatus {
		return // the status is stored now, or the fallback would fail too
	}

	// 2. Write the fallback.
	fallback, err := s.writeFallback(ctx)
	if errors.Is(err, conditions.ErrFallbackNotNeeded) {
		return
	}
	if err != nil {
		log.FromContext(ctx).V(1).Info("Could not set Ready to False after the status was rejected", "reason", err.Error())
		return
	}

	// 3. The server is accepting writes, so if the cause was an outage, write the whole status now.
	//
	// Skip this after a failed SaveStatus. A reconciler calls SaveStatus to record that an action has
	// begun, and acts only if it succeeds. Storing that note now would make the retry skip an action
	// that never ran.
	if blame == conditions.CertainlyTheStatus || s.reconcile.LastSaveFailed.Load() {
		return
	}
	if err := s.replaceFallback(ctx, fallback); err != nil {
		log.FromContext(ctx).V(1).Info("Could not write the whole status after setting Ready to False", "reason", err.Error())
	}
}

// leavesStaleReady reports whether failing to store state would leave an outdated Ready=True on the
// server.
func (s *statusCall) leavesStaleReady(state outcome.State) bool {
	isNotReady := !state.IsConflict() && state.Condition != names.Ready
	return isNotReady && meta.IsStatusConditionTrue(s.before.conditions, names.Ready)
}

// A fallbackWrite holds what replaceFallback needs to know about a stored fallback.
type fallbackWrite struct {
	readyStatus     jsontree.Object // the status with Ready=True that it has replaced
	resourceVersion string          // of the object with the fallback
}

// writeFallback reads the stored object and writes its status back with the fallback's conditions.
// It does not change s.obj.
func (s *statusCall) writeFallback(ctx context.Context) (fallbackWrite, error) {
	// Like the write, this read must work after the reconcile has timed out.
	readCtx, cancel := writeContext(ctx)
	defer cancel()

	stored, err := storedObject(readCtx, s.client, s.obj)
	if err != nil {
		return fallbackWrite{}, err
	}
	readyVersion := stored.GetResourceVersion()
	if readyVersion != s.obj.GetResourceVersion() {
		return fallbackWrite{}, conditions.ErrFallbackNotNeeded // the retry handles the changed object
	}

	readyStatus, err := conditions.StatusTree(stored)
	if err != nil {
		return fallbackWrite{}, err
	}
	if err := conditions.SetFallback(stored); err != nil {
		return fallbackWrite{}, err
	}

	if _, err := writeStatus(ctx, s.client, stored, readyStatus, readyVersion); err != nil {
		return fallbackWrite{}, err
	}
	if stored.GetResourceVersion() == readyVersion {
		return fallbackWrite{}, conditions.ErrFallbackNotNeeded // writeStatus also succeeds if the object is gone
	}
	return fallbackWrite{readyStatus: readyStatus, resourceVersion: stored.GetResourceVersion()}, nil
}

// replaceFallback writes the whole status over the fallback. It fails with a conflict if somebody
// else has written the object since. After a failure, s.obj is unchanged.
func (s *statusCall) replaceFallback(ctx context.Context, fallback fallbackWrite) error {
	originalVersion := s.obj.GetResourceVersion()
	s.obj.SetResourceVersion(fallback.resourceVersion)

	// Compute the patch against readyStatus, the status that s.obj was read with, rather than against
	// the fallback. s.obj may still hold an old condition that the CRD rejects. writeStatus repaired
	// that condition when it wrote the fallback, and it needs the same old status to repeat the
	// repair.
	write := func() error {
		_, err := writeStatus(ctx, s.client, s.obj, fallback.readyStatus, fallback.resourceVersion)
		return err
	}

	// This failure may be temporary too, for example if only one of two webhook replicas is back.
	err := write()
	if conditions.MayBeCausedByStatus(ctx, err) {
		err = write()
	}

	if err != nil {
		s.obj.SetResourceVersion(originalVersion)
	}
	return err
}
