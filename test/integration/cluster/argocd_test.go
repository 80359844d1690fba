// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

// These tests run the examples of docs/data.md under the delete requests of Argo CD.
// Each has a Site "blog", a custom resource whose children are a Deployment, a PVC and a Secret.

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/guides"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/argocd"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Argo CD treats every object with its instance label as part of an application. Even so, it must
// not delete the children that hold data.
func TestGuideDataSurvivesTrackingByLabel(t *testing.T) {
	t.Parallel()
	for _, operation := range []argocd.Operation{argocd.Prune, argocd.Delete} {
		t.Run(string(operation), func(t *testing.T) {
			f := newSiteFixture(t)
			harness.Must(t, guides.ApplyStorage(t.Context(), f.live, f.site))
			children := []client.Object{f.dataPVC(), &corev1.Secret{ObjectMeta: f.objectMeta("blog-password")}}
			for _, child := range children {
				// An operator can set this label too, as it is one of Kubernetes' recommended labels.
				labels := map[string]string{argocd.InstanceLabel: "blog"}
				patch(t, child, func() { child.SetLabels(labels) })
			}

			tracked := operation.Run(t, f.live, client.ObjectKeyFromObject(f.site))

			expect.Equal(t, "objects that Argo CD tracks", tracked, []string{"blog-data", "blog-password"})
			for _, child := range children {
				if !f.exists(child) || child.GetDeletionTimestamp() != nil {
					t.Errorf("Argo CD has deleted %s", child.GetName())
				}
			}
		})
	}
}

// dataPVC returns the Site's PVC with only its name and namespace set.
func (f *siteFixture) dataPVC() *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{ObjectMeta: f.objectMeta("blog-data")}
}
