// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package guides

import (
	"context"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"

	"github.com/wherry-dev/wherry/test/internal/guides/v1alpha1" // replace with your API package
)

// DeleteOldPolicy deletes the NetworkPolicy that a release without keep.Children has created. Call
// it after children.Apply has succeeded, if the spec wants no policy.
func (r *SiteReconciler) DeleteOldPolicy(ctx context.Context, site *v1alpha1.Site) error {
	var old networkingv1.NetworkPolicy
	if err := r.Get(ctx, client.ObjectKeyFromObject(site), &old); err != nil {
		return client.IgnoreNotFound(err)
	}

	_, wasApplied := old.Labels["wherry.dev/children"]
	if wasApplied || !metav1.IsControlledBy(&old, site) || old.DeletionTimestamp != nil {
		return nil
	}

	unchanged := client.Preconditions{UID: &old.UID, ResourceVersion: &old.ResourceVersion}
	return client.IgnoreNotFound(r.Delete(ctx, &old, unchanged))
}
