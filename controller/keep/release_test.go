// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"errors"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

func TestFinalizersStayAfterAFailure(t *testing.T) {
	for _, failing := range []string{"list Secret", "live get Secret key", "clean-up", "patch Secret key"} {
		withRig(t, failing, func(r *rig) {
			secret, cleaned := &corev1.Secret{ObjectMeta: named("key")}, false
			use := func() error {
				_, err := keep.FinalizerUsing(r.t.Context(), r, r.load(r.site), "example.com/children", secret.DeepCopy(), func() error {
					if fail := r.before["clean-up"]; fail != nil {
						return fail()
					}
					cleaned = true
					return nil
				})
				return err
			}
			r.put(secret.DeepCopy())
			r.must(use())
			r.remove(secret)
			r.remove(r.site)
			r.freezeCache() // a cache without the Secret must not skip the clean-up
			r.fail(failing, errUnavailable)
			r.wantUnavailable(use())
			r.load(secret.DeepCopy())
			clear(r.before)
			r.must(use())
			r.wantGone(secret)
			r.wantGone(r.site)
			if !cleaned {
				r.t.Error("the clean-up was skipped")
			}
		})
	}
}

func TestReleaserNeedsProofThatTheUserIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, mgr := startReleaser(t, cache.Options{})
		secret := &corev1.Secret{ObjectMeta: named("a")}
		want := func(when string, finalizers ...string) {
			t.Helper()
			time.Sleep(3 * time.Minute)
			if got := server.Object("secrets", "default", "a").GetFinalizers(); !slices.Equal(got, finalizers) {
				t.Fatalf("%s: the finalizers are %q, want %q", when, got, finalizers)
			}
		}
		secret.Finalizers = []string{"example.com/other", storedName}
		must(t, mgr.GetClient().Create(t.Context(), secret))
		want("before the deletion", "example.com/other", storedName)
		server.Refuse("sites", errUnavailable)
		must(t, mgr.GetClient().Delete(t.Context(), secret))
		want("while Sites cannot be read", "example.com/other", storedName)
		must(t, mgr.GetClient().Create(t.Context(), &Site{ObjectMeta: named("blog")}))
		server.Refuse("sites", nil)
		want("while the Site exists", "example.com/other", storedName)
		server.Remove("sites", "default", "blog")
		want("when the Site is gone", "example.com/other")
	})
}

func TestReleaserRefusesBadArguments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, mgr := startReleaser(t, cache.Options{})
		synctest.Wait()
		wantError(t, keep.ReleaseAbandoned(nil, &Site{}, &corev1.Secret{}), "needs a manager")
		for want, bad := range map[string]client.Object{"needs a manager": nil, "no kind is registered": &batchv1.Job{}} {
			wantError(t, keep.ReleaseAbandoned(mgr, bad, &corev1.Secret{}), want)
			wantError(t, keep.ReleaseAbandoned(mgr, &Site{}, bad), want)
		}
		wantError(t, keep.ReleaseAbandoned(mgr, &Site{}, &corev1.Secret{}), "secret-used-by-site.example.com")
	})
}

func TestReleaserReadsOnlyWhatAUserHoldsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, mgr := startReleaser(t, cache.Options{})
		ctx, c := t.Context(), mgr.GetClient()
		used, foreign := &corev1.Secret{ObjectMeta: named("a")}, &corev1.Secret{ObjectMeta: named("b")}
		used.Finalizers, foreign.Finalizers = []string{storedName}, []string{"example.com/other"}
		must(t, errors.Join(c.Create(ctx, used), c.Create(ctx, foreign), c.Delete(ctx, foreign)))
		time.Sleep(time.Minute)

		for _, request := range server.Requests() {
			if request.HTTP.Method == http.MethodGet && request.Name != "" {
				t.Errorf("got the request %s, want no read of a single object", request)
			}
		}

		must(t, errors.Join(c.Create(ctx, &Site{ObjectMeta: named("blog")}), c.Delete(ctx, used)))
		time.Sleep(time.Second)
		server.Remove("sites", "default", "blog")
		server.Remove("secrets", "default", "a")
		restored := &corev1.Secret{ObjectMeta: named("a")}
		restored.Finalizers = []string{storedName}
		must(t, c.Create(ctx, restored))
		time.Sleep(time.Minute)
		if len(server.Object("secrets", "default", "a").GetFinalizers()) != 1 {
			t.Error("a Secret that is not being deleted has lost its finalizer")
		}
	})
}
