// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package guides

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// Autoscaled lets a HorizontalPodAutoscaler control the replica count of a Deployment, while the
// operator can still stop and start its pods. Set desired's replica count to the autoscaler's
// minimum, or to 0 to stop the pods, and pass the result to Apply.
//
// The autoscaler ignores a Deployment that someone else has scaled to 0, so the operator must set
// the replica count itself when scaling to and from 0. Do not use this function if the autoscaler
// can scale to 0, as with KEDA or minReplicas 0, because the operator would immediately start the
// pods again.
func Autoscaled(
	ctx context.Context, c client.Reader, desired *appsv1.Deployment,
) (client.Object, error) {
	var stored appsv1.Deployment
	if err := c.Get(ctx, client.ObjectKeyFromObject(desired), &stored); err != nil {
		return desired, client.IgnoreNotFound(err)
	}

	// Omit the Initial rule so that Apply sets the replica count.
	if *stored.Spec.Replicas == 0 || *desired.Spec.Replicas == 0 {
		return desired, nil
	}

	return keep.With(desired, keep.Initial("spec.replicas")), nil
}
