// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup_test

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// unserved returns a 404 that names no object, and so does not show that anything is gone.
func unserved() error {
	return servertest.Failure(http.StatusNotFound, metav1.StatusReasonNotFound, "404 page not found")
}

// withUnservedGets returns a client that answers each Get of the named object with unserved.
func (f *shareFixture) withUnservedGets(name string) client.Client {
	return interceptor.NewClient(f.WithWatch, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
			err := c.Get(ctx, key, obj, opts...) // or keep would take this for a cached read
			if key.Name == name {
				return unserved()
			}
			return err
		},
	})
}

// The Secret must outlast a time in which its users are not served, but not the removal of their CRD.
func TestReleaserWaitsWhileUsersAreUnserved(t *testing.T) {
	// The sharer has a name of its own, because all tests share what keep remembers.
	for user, finalizer := range map[string]string{"blog": usedByBlogFinalizer, "sharer": sharedFinalizer} {
		keeptest.RunInBubble(t, user, func(t *testing.T) {
			server, mgr := startReleaser(t, cache.Options{})
			c, site, secret := mgr.GetClient(), keeptest.SiteNamed(user), secretWithFinalizers("credentials", finalizer)
			site.Finalizers = []string{"example.com/dns"}
			keeptest.Must(t, c.Create(t.Context(), site))
			keeptest.Must(t, c.Create(t.Context(), secret))
			keeptest.Must(t, c.Delete(t.Context(), secret))
			synctest.Wait()
			secretExists := func() bool { return server.Object("secrets", "default", "credentials") != nil }
			expect.Equal(t, "the Secret exists at first", secretExists(), true)

			server.Refuse("sites", unserved())
			time.Sleep(time.Minute)
			expect.Equal(t, "the Secret exists while Sites are not served", secretExists(), true)

			server.Uninstall("sites")
			time.Sleep(time.Hour)
			expect.Equal(t, "the Secret exists without the CRD", secretExists(), false)
		})
	}
}

func TestReleaserRetriesAnUnservedSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, mgr := startReleaser(t, cache.Options{})
		c, secret := mgr.GetClient(), secretWithFinalizers("credentials", usedByBlogFinalizer)
		keeptest.Must(t, c.Create(t.Context(), keeptest.SiteNamed("blog")))
		keeptest.Must(t, c.Create(t.Context(), secret))
		keeptest.Must(t, c.Delete(t.Context(), secret))
		synctest.Wait()

		server.Refuse("secrets", unserved())
		time.Sleep(time.Minute)
		server.Remove("sites", "default", "blog")
		server.Refuse("secrets", nil)
		time.Sleep(time.Hour)

		expect.Equal(t, "the Secret exists", server.Object("secrets", "default", "credentials") != nil, false)
	})
}

// A Secret that counted as gone would keep its finalizer after the Site has left it.
func TestUnservedSecretIsReleasedByARetry(t *testing.T) {
	for name, next := range map[string]string{"the Site is deleted": "a", "the Site switches": "b"} {
		keeptest.RunInBubble(t, name, func(t *testing.T) {
			f := newShareFixture(t)
			site := f.arrive("blog")
			if next == "a" {
				keeptest.Must(t, f.Delete(t.Context(), site))
			}

			keeptest.WantError(t, f.reconcileWith(f.withUnservedGets(f.prefix+"a"), site, next), "does not serve")
			keeptest.Must(t, f.reconcileWith(f, site, next))

			f.wantHeld(false)
		})
	}
}

func TestUnservedSharerKeepsTheSharedFinalizer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t)
		leaving := f.sharers(1)[0]
		unknown := f.create("unknown", "example.com/dns")
		keeptest.Must(t, f.Delete(t.Context(), unknown))
		keeptest.Must(t, f.Delete(t.Context(), leaving))

		err := f.reconcileWith(f.withUnservedGets(unknown.Name), leaving, "a")

		f.wantHeld(true)
		keeptest.WantError(t, err, "does not serve")
	})
}
