// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// storedName is what release 64172a7 has written for the Site "blog" and its finalizer example.com/dns.
const storedName = "blog.default.wherry.dev/used-by-site-cd39f4b5-9bd2046f"

func TestSwitchToACopy(t *testing.T) {
	ctx, n := t.Context(), newTenant(t)
	check(n.use(ctx, n, n.site, "a"))
	copied := &corev1.Secret{ObjectMeta: named("copy")}
	copied.Finalizers = []string{storedName}
	check(errors.Join(n.Create(ctx, copied), n.use(ctx, n, n.site, "copy")))
	n.wantHeld(t, "copy")
}

func TestUnusedCopyGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		server := servertest.New(
			servertest.Resource{Name: "sites", Kind: schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Site"}},
			servertest.Resource{Name: "secrets", Kind: corev1.SchemeGroupVersion.WithKind("Secret")},
		)
		mgr, err := manager.New(server.Config(), manager.Options{
			Scheme: newScheme(), Logger: logr.Discard().WithName("quiet"), Metrics: metricsserver.Options{BindAddress: "0"},
		})
		check(err)
		c, err := client.New(server.Config(), client.Options{Scheme: newScheme()})
		check(err)
		site := &Site{ObjectMeta: named("blog")}
		site.Finalizers = []string{"example.com/dns"}
		check(errors.Join(keep.ReleaseAbandoned(mgr, &Site{}, &corev1.Secret{}), c.Create(ctx, site)))
		for _, namespace := range []string{"default", "copy"} {
			secret := &corev1.Secret{ObjectMeta: named("a")}
			secret.Namespace, secret.Finalizers = namespace, []string{storedName}
			check(errors.Join(c.Create(ctx, secret), c.Delete(ctx, secret)))
		}
		ended := make(chan error, 1)
		go func() { ended <- mgr.Start(ctx) }()
		t.Cleanup(func() { check(<-ended) })
		wantLeft := func(wantCopy bool) {
			t.Helper()
			time.Sleep(time.Minute)
			used, copied := server.Object("secrets", "default", "a") != nil, server.Object("secrets", "copy", "a") != nil
			if !used || copied != wantCopy {
				t.Errorf("the used Secret exists: %t, its copy: %t", used, copied)
			}
		}
		wantLeft(true) // the Site does not say yet which one it uses
		_, err = keep.FinalizerUsing(ctx, c, site, "example.com/dns", &corev1.Secret{ObjectMeta: named("a")}, func() error { return nil })
		check(err)
		wantLeft(false)
	})
}

func TestTwoSecretsWithOneFinalizerName(t *testing.T) {
	n := newTenant(t)
	for range 2 {
		_, err := keep.Status(t.Context(), n, n.site, func(ctx context.Context, site *Site) (reconcile.Result, error) {
			check(n.use(ctx, n, site, "a"))
			return reconcile.Result{}, n.use(ctx, n, site, "b")
		})
		wantError(t, err, "its own finalizer name")
		n.wantHeld(t, "a")
	}
}

func TestTwoFinalizers(t *testing.T) {
	n := newTenant(t)
	run := func(failure error, names ...string) error {
		check(n.Get(t.Context(), client.ObjectKeyFromObject(n.site), n.site))
		_, err := keep.Status(t.Context(), n, n.site, func(ctx context.Context, site *Site) (reconcile.Result, error) {
			secrets := map[string]*corev1.Secret{"a": {ObjectMeta: named("a")}, "b": {ObjectMeta: named("b")}}
			for _, name := range names {
				done, err := keep.FinalizerUsing(ctx, n, site, "example.com/"+name, secrets[name], func() error {
					n.cleaned = append(n.cleaned, name+":"+string(secrets["a"].Data["token"])+string(secrets["b"].Data["token"]))
					return map[string]error{"b": failure}[name]
				})
				if done {
					return reconcile.Result{}, err
				}
			}
			return reconcile.Result{}, nil
		})
		return err
	}
	check(errors.Join(run(nil, "a", "b"), n.Delete(t.Context(), n.site)))
	wantError(t, run(nil, "a"), "no call for example.com/b")
	wantError(t, run(errTimeout, "a", "b"), "timeout")
	n.wantHeld(t, "a", "b")
	n.cleaned = nil
	check(run(nil, "a", "b"))
	n.wantGone(t, "a:ab", "b:ab")
}
