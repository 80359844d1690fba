// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package concepts contains the wrong and right examples of idempotency from docs/concepts.md.
package concepts

import (
	"context"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
)

// Wrong: each call creates one more ConfigMap.
func createSettings(ctx context.Context, c client.Client, site *v1alpha1.Site) error {
	return c.Create(ctx, &corev1.ConfigMap{
		Namespace:    site.Namespace,
		GenerateName: site.Name + "-",
		Data:         map[string]string{"image": site.Spec.Image},
	})
}

// Right: any number of calls leaves one ConfigMap, with the current image.
func applySettings(ctx context.Context, c client.Client, site *v1alpha1.Site) error {
	children := keep.Children{
		FieldOwner: "site-settings",
		Kinds:      []client.ObjectList{&corev1.ConfigMapList{}},
	}

	return children.Apply(ctx, c, site, &corev1.ConfigMap{
		Namespace: site.Namespace,
		Name:      site.Name + "-settings",
		Data:      map[string]string{"image": site.Spec.Image},
	})
}
