// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package guides

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// Autoscaled returns the child to pass to Apply for a Deployment that a HorizontalPodAutoscaler
// scales. Set the replicas of desired to the autoscaler's minimum, or to 0 to stop the pods.
//
// The autoscaler ignores a Deployment that others have scaled to 0, so the operator must set the
// number on the way to 0 and on the way back. Do not use this function if the autoscaler itself
// scales to 0, as with KEDA or with minReplicas 0: it would start the pods again at once.
func Autoscaled(
	ctx context.Context, c client.Reader, desired *appsv1.Deployment,
) (client.Object, error) {
	var stored appsv1.Deployment
	if err := c.Get(ctx, client.ObjectKeyFromObject(desired), &stored); err != nil {
		return desired, client.IgnoreNotFound(err)
	}

	// Without the rule Initial, Apply sets the number of replicas.
	if *stored.Spec.Replicas == 0 || *desired.Spec.Replicas == 0 {
		return desired, nil
	}

	return keep.With(desired, keep.Initial("spec.replicas")), nil
}
