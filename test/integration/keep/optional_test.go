// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
)

// docs/children.md shows how a child follows a field of the spec.
func TestOptionalChild(t *testing.T) {
	f := newFixture(t)
	children := childSet(&appsv1.DeploymentList{}, &corev1.ConfigMapList{})
	apply := func(ctx context.Context, c client.Client, site *Site) error {
		server, pages := deploymentFor(site), f.configMap("pages", "x")

		desired := []client.Object{server}
		if len(site.Spec.Pages) > 0 {
			desired = append(desired, pages)
		}
		return children.Apply(ctx, c, site, desired...)
	}
	f.must(apply(t.Context(), liveClient, f.site))
	f.wantConfigMaps("pages=x")

	f.patch(f.site, `{"spec":{"pages":null}}`)
	f.must(apply(t.Context(), liveClient, f.site))

	f.wantNoConfigMaps()
}
