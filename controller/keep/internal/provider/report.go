// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
)

// This file has the errors, log lines and events that tell a person why Delete has deleted nothing.

func errClusterNotConfigured(record resourceRecord) error {
	return outcome.Stalled(names.ReasonNotConfigured, "keep.External deletes nothing until the operator sets Cluster or NoCluster, "+
		"because in a restore drill the resource would be another cluster's; correct that, or %s", record.howToGiveUp())
}

func errMaybeHidden(record resourceRecord, otherCluster string) error {
	return outcome.Stalled(names.ReasonNotShown, "the provider has accepted this cluster's creation, "+
		"but the lookup shows the resource of the cluster %.100s; if the provider has both, delete this cluster's there; then %s",
		otherCluster, record.howToGiveUp())
}

// reportLeftToOtherCluster says that the resource was not deleted, because it belongs to the cluster owner.
func (e External[T]) reportLeftToOtherCluster(ctx context.Context, record resourceRecord, owner string) {
	log.FromContext(ctx).Info("Deleted nothing, because the external resource belongs to another cluster",
		"condition", e.Condition, "cluster", owner)
	if e.Events != nil {
		e.Events.Eventf(record.obj, nil, corev1.EventTypeWarning, names.ReasonOtherCluster, "Delete",
			"left the external resource in place, because it belongs to the cluster %.100s", owner)
	}
}

// reportAlreadyGone says that nothing was deleted, although the object has had or has requested a resource.
func (e External[T]) reportAlreadyGone(ctx context.Context, record resourceRecord) {
	log.FromContext(ctx).Info("Deleted nothing, because the provider does not show the external resource. "+
		"It may still exist if the credentials or the name have changed", "condition", e.Condition)
	if e.Events != nil {
		e.Events.Eventf(record.obj, nil, corev1.EventTypeWarning, names.ReasonLost, "Delete",
			"deleted nothing, because the provider does not show the external resource of %s %s",
			record.kind.Kind, client.ObjectKeyFromObject(record.obj))
	}
}

// reportGivenUp says that the resource was not deleted, because a person has given it up.
func (e External[T]) reportGivenUp(ctx context.Context, record resourceRecord) {
	message := fmt.Sprintf("the external resource of %s %s may still exist at the provider, because it was given up",
		record.kind.Kind, client.ObjectKeyFromObject(record.obj))
	log.FromContext(ctx).Info("Deleted nothing: " + message)
	if e.Events != nil {
		e.Events.Eventf(record.obj, nil, corev1.EventTypeWarning, names.ReasonForgotten, "Delete", "%s", message)
	}
}

// warnIfDeletionIsDisabled asks the user of a live object to remove the word forget, at most once an hour.
func (e External[T]) warnIfDeletionIsDisabled(ctx context.Context, record resourceRecord) {
	if !record.isDeletionDisabled() || record.obj.GetDeletionTimestamp() != nil || record.recalls(reportedValue, names.Disowned) {
		return
	}
	record.remember(reportedValue, names.Disowned)

	message := "the external resource will never be deleted while the annotation " + record.annotationKey() + " is " + names.Disowned +
		"; remove that annotation, also from the object's manifest"
	log.FromContext(ctx).Info("Found a leftover annotation: " + message)
	if e.Events != nil {
		e.Events.Eventf(record.obj, nil, corev1.EventTypeWarning, names.ReasonForgotten, "Reconcile", "%s", message)
	}
}
