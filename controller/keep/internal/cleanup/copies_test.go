// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// FinalizerUsing puts a finalizer on the Secret that a Site uses, and a copy of that Secret has the
// finalizer too. These tests check that the Secret in use is told from its copies. The "releaser"
// is the controller of keep.ReleaseAbandoned, which frees terminating Secrets that nobody uses.

// The original is released although the copy needs no new finalizer.
func TestSwitchToACopy(t *testing.T) {
	f := newSecretUserFixture(t)
	keeptest.Must(t, f.reconcileUsing("a"))
	keeptest.Must(t, f.Create(t.Context(), secretWithFinalizers("copy", usedByBlogFinalizer)))

	keeptest.Must(t, f.reconcileUsing("copy"))

	f.wantFinalizersOn("copy")
}

// The releaser frees a deleted copy, but only after a reconcile has shown which Secret is in use.
func TestUnusedCopyGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		server, _ := startReleaser(t, cache.Options{})
		c, err := client.New(server.Config(), client.Options{Scheme: keeptest.NewScheme()})
		keeptest.Must(t, err)
		site := keeptest.SiteNamed("blog")
		site.Finalizers = []string{"example.com/dns"}
		keeptest.Must(t, c.Create(ctx, site))
		existsIn := func(namespace string) bool { return server.Object("secrets", namespace, "a") != nil }

		// Delete both the original and its copy in another namespace.
		for _, namespace := range []string{"default", "copy"} {
			secret := secretWithFinalizers("a", usedByBlogFinalizer)
			secret.Namespace = namespace
			keeptest.Must(t, c.Create(ctx, secret))
			keeptest.Must(t, c.Delete(ctx, secret))
		}
		time.Sleep(time.Minute)
		expect.Equal(t, "original exists before a reconcile", existsIn("default"), true)
		expect.Equal(t, "copy exists before a reconcile", existsIn("copy"), true)

		_, err = keep.FinalizerUsing(ctx, c, site, "example.com/dns", keeptest.SecretNamed("a"), keeptest.DoNothing)
		keeptest.Must(t, err)
		time.Sleep(time.Minute)
		expect.Equal(t, "original exists after a reconcile", existsIn("default"), true)
		expect.Equal(t, "copy exists after a reconcile", existsIn("copy"), false)

		// Which Secret is in use is kept in memory, and not written to the Site.
		version := site.ResourceVersion
		keeptest.Reload(t, c, site)
		expect.Equal(t, "annotations of the Site", len(site.Annotations), 0)
		expect.Equal(t, "resourceVersion of the Site", site.ResourceVersion, version)
	})
}

// If a deleted Site names a missing Secret, its clean-up gets the oldest one with the finalizer.
func TestEarlierSecretIsNotACopy(t *testing.T) {
	var logged string
	ctx := keeptest.ContextLoggingTo(t, &logged)
	f := newSecretUserFixture(t)
	original := secretWithToken("original")
	original.CreationTimestamp = metav1.Unix(1e9, 0)
	keeptest.Must(t, f.Create(ctx, original))
	keeptest.Must(t, f.reconcileUsing("original"))
	newerCopy := secretWithFinalizers("copy", usedByBlogFinalizer) // is listed before the original
	newerCopy.CreationTimestamp = metav1.Unix(2e9, 0)
	keeptest.Must(t, f.Create(ctx, newerCopy))
	keeptest.Must(t, f.Delete(ctx, f.site))

	keeptest.Must(t, f.reconcileSiteUsing(ctx, f, f.site, "typo"))

	f.wantDeletionFinished()
	f.wantCleanUpsWith("original")
	expect.Contains(t, "log", logged, `"missing"="typo" "used"="original"`)
}

// The Site switches from Secret a to b. The patch that adds the finalizer to b is stored, but times
// out. The releaser must not conclude that a is still in use, and that b is only a copy.
func TestSecretStaysAfterASwitchWhoseAnswerWasLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		server, _ := startReleaser(t, cache.Options{})
		c, err := client.NewWithWatch(server.Config(), client.Options{Scheme: keeptest.NewScheme()})
		keeptest.Must(t, err)
		f := &secretUserFixture{WithWatch: c, t: t, site: keeptest.SiteNamed("blog")}
		keeptest.Must(t, c.Create(ctx, f.site))
		keeptest.Must(t, c.Create(ctx, keeptest.SecretNamed("a")))
		keeptest.Must(t, c.Create(ctx, keeptest.SecretNamed("b")))
		keeptest.Must(t, f.reconcileSiteUsing(ctx, c, f.site, "a"))
		losesResponse := interceptor.NewClient(c, interceptor.Funcs{
			Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
				keeptest.Must(t, c.Patch(ctx, obj, patch, opts...))
				if obj.GetName() == "b" {
					return keeptest.ErrTimeout
				}
				return nil
			},
		})

		keeptest.WantError(t, f.reconcileSiteUsing(ctx, losesResponse, f.site, "b"), "timeout")
		keeptest.Must(t, c.Delete(ctx, keeptest.SecretNamed("b")))
		time.Sleep(time.Minute) // lets the releaser act

		f.wantFinalizersOn("b")
	})
}
