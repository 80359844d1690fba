// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/status"
)

// WithPodReason appends to err why one of a workload's pods is not ready, as in "Pod queue-2 is not
// ready: the container broker waits: ImagePullBackOff". workload is a Deployment, StatefulSet or
// DaemonSet that you have passed to [Children.Apply], and err is the error that you would otherwise
// return to [Status]:
//
//	err := children.ApplyStages(ctx, r.Client, obj, all, nil)
//	return ctrl.Result{}, keep.WithPodReason(ctx, r.Client, server, err)
//
// The result has the same condition and reason as err. It is err itself if err is nil or a conflict,
// or if workload is ready or has not been applied.
//
// The pods are listed from the API server even if c has a cache, which requires the RBAC verb list on
// pods. If the list fails, the message says so instead. Because no event announces a pod's new reason,
// the object is reconciled every ten seconds for as long as its message names a pod.
func WithPodReason(ctx context.Context, c client.Reader, workload client.Object, err error) error {
	return status.WithPodReason(ctx, c, workload, err)
}
