// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package guides

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cluster/recorder"
	"github.com/wherry-dev/wherry/controller/keep"

	"github.com/wherry-dev/wherry/examples/guides/v1alpha1" // replace with your API package
)

// ReadyWithReason shows how to give the Ready condition your own reason and message. Return its
// result at the end of a reconcile that has applied server.
func ReadyWithReason(
	ctx context.Context, site *v1alpha1.Site, server *appsv1.Deployment,
) (ctrl.Result, error) {
	pods := server.Status.AvailableReplicas
	keep.SetReadyReason(ctx, "Serving", "%d pods serve %s", pods, site.Spec.Image)
	return ctrl.Result{}, keep.Ready(server)
}

// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch

// RecordEvents returns a function for the OnChange field of keep.Children.
func RecordEvents(events recorder.EventRecorder) func(context.Context, keep.Change) {
	return func(_ context.Context, c keep.Change) {
		events.Eventf(c.Owner, c.Child, corev1.EventTypeNormal, "ChildChanged", string(c.Action),
			"%s %s was %s", c.Child.Kind, c.Child.Name, c.Action)
	}
}
