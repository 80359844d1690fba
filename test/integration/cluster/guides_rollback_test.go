// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/wherry-dev/wherry/examples/guides"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// If the pods of a new image never become ready, a single reconcile takes the Deployment back to
// the old image. It does not wait for the old migration to run again.
func TestGuideStagesRollBackWithoutAMigration(t *testing.T) {
	f := newSiteFixture(t)
	r := &guides.SiteReconciler{Client: f.live}
	eventually(t, "the first image is rolled out", func() error {
		_, err := r.SyncInStages(t.Context(), f.site)
		return err
	})

	server := &appsv1.Deployment{ObjectMeta: f.objectMeta("blog")}
	imageAfterReconcile := func() string {
		_, _ = r.SyncInStages(t.Context(), f.site) // it waits for a Job or for the pods
		f.require(f.exists(server), "the Deployment exists")
		return server.Spec.Template.Spec.Containers[0].Image
	}
	f.mergePatch(server, `{"spec":{"template":{"metadata":{"annotations":{"wherry.dev/simulate":"not-ready"}}}}}`)
	f.mergePatch(f.site, `{"spec":{"image":"example.com/blog:2"}}`)
	harness.Within(t, harness.Timeout, "the Deployment has the new image", func() bool {
		return imageAfterReconcile() == "example.com/blog:2"
	})

	f.mergePatch(f.site, `{"spec":{"image":"example.com/blog:1"}}`)

	expect.Equal(t, "image", imageAfterReconcile(), "example.com/blog:1")
}
