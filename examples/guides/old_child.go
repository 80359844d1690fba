// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package guides

import (
	"context"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

// DeleteOldPolicy deletes a NetworkPolicy that an earlier release of the operator created without
// keep.Children. Apply doesn't prune such a policy, because it lacks the label by which Apply
// recognizes its children. If the spec calls for no policy, call DeleteOldPolicy after
// children.Apply has succeeded.
func DeleteOldPolicy(ctx context.Context, c client.Client, owner client.Object) error {
	var old networkingv1.NetworkPolicy
	if err := c.Get(ctx, client.ObjectKeyFromObject(owner), &old); err != nil {
		return client.IgnoreNotFound(err)
	}

	_, wasApplied := old.Labels["wherry.dev/children"]
	if wasApplied || !metav1.IsControlledBy(&old, owner) || old.DeletionTimestamp != nil {
		return nil
	}

	unchanged := client.Preconditions{UID: &old.UID, ResourceVersion: &old.ResourceVersion}
	err := c.Delete(ctx, &old, unchanged)
	if err != nil && strings.Contains(err.Error(), "denied the request") {
		return err // a webhook's denial can have the status NotFound too
	}
	return client.IgnoreNotFound(err)
}
