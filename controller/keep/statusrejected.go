// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
)

// statusRejected is the state of an object whose status the API server does not accept. It is
// written only once, so its message omits the error of the work, which may soon be outdated. That
// error may also be what the server has rejected.
var statusRejected = outcome.State{
	Condition: outcome.TypeReconciling,
	Reason:    "Retrying",
	Message:   "the API server rejected the status: see the operator's log for the cause",
}

// leavesFalseReady reports whether a failed write leaves Ready=True on an object whose work has
// failed or waits. One invalid field makes the server reject the whole status, on every retry.
func leavesFalseReady(state outcome.State, oldConditions []metav1.Condition, writeErr error) bool {
	isNotReady := state != (outcome.State{}) && state.Condition != outcome.TypeReady
	wasReady := meta.IsStatusConditionTrue(oldConditions, outcome.TypeReady)
	return isNotReady && wasReady && apierrors.IsInvalid(writeErr)
}

// reportRejection sets Ready to False in the stored status. A failure is only logged, because the
// caller returns the rejection as an error, and the retry comes here again.
func reportRejection(ctx context.Context, c client.Client, obj client.Object) {
	if err := writeRejection(ctx, c, obj); err != nil {
		log.FromContext(ctx).V(1).Info("Could not set Ready to False after the status was rejected", "reason", err.Error())
	}
}

// writeRejection starts from the stored status, because that of obj is invalid.
func writeRejection(reconcileCtx context.Context, c client.Client, obj client.Object) error {
	ctx, cancel := writeContext(reconcileCtx)
	defer cancel()

	stored, err := storedObject(ctx, c, obj)
	if err != nil || stored.GetResourceVersion() != obj.GetResourceVersion() {
		return err // a changed object is left to the retry
	}
	fields, err := statusFieldsOf(stored)
	if err != nil || !meta.IsStatusConditionTrue(*fields.conditions, outcome.TypeReady) {
		return err
	}
	oldStatus, err := statusTreeOf(stored)
	if err != nil {
		return err
	}

	// Keep the observed generations. Otherwise the next reconcile would take a new spec as handled,
	// although what the work has recorded for it was not stored.
	ready := meta.FindStatusCondition(*fields.conditions, outcome.TypeReady)
	fields.observedGeneration = nil
	fields.report(statusRejected, ready.ObservedGeneration, nil)

	_, err = writeStatus(reconcileCtx, c, stored, oldStatus, stored.GetResourceVersion())
	return err
}
