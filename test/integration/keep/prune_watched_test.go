// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/predicate"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// Pruning may trust the metadata that TrackReads watches only if the late event of a child is sure
// to cause another reconcile. Otherwise, Apply always sends a List.
func TestPruningNeedsNoEventThatMayNotCome(t *testing.T) {
	touch := func(f *fixture) { f.patch(f.site, `{"metadata":{"labels":{"touched":"true"}}}`) }
	noEvents := predicate.NewPredicateFuncs(func(client.Object) bool { return false })
	for name, test := range map[string]struct {
		declare func(*builder.Builder)
		trigger func(*fixture)
	}{
		"Owns":     {func(b *builder.Builder) { b.Owns(&corev1.Secret{}) }, touch},
		"a filter": {func(b *builder.Builder) { b.WithTrackedEventFilter(&corev1.Secret{}, noEvents) }, touch},
		"a cleanup": {func(*builder.Builder) {}, func(f *fixture) {
			// The second finalizer keeps the garbage collector out of it.
			f.patch(f.site, `{"metadata":{"finalizers":["`+childrenFinalizer+`","example.com/hold"]}}`)
			f.delete(f.site)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			var isFrozen atomic.Bool
			mgr := f.newManagerWithFreezingMetadata(&isFrozen)
			c := mgr.GetClient()
			b := ctrl.NewControllerManagedBy(mgr).For(&Site{}).TrackReads()
			test.declare(b)
			f.must(b.Complete(statusReconciler(c, func(ctx context.Context, site *Site) (ctrl.Result, error) {
				apply := func() error { return dataSet.Apply(ctx, c, site, retained(f.password("login"))) }
				if done, err := keep.Finalizer(ctx, c, site, childrenFinalizer, apply); done {
					return ctrl.Result{}, err
				}
				return ctrl.Result{}, apply()
			})))
			f.start(mgr)
			f.waitUntilTrue("the password is recorded", f.hasDataCondition)

			isFrozen.Store(true)
			unwanted := f.password("unwanted")
			f.must(childSet(&corev1.SecretList{}).Apply(t.Context(), liveClient, f.site, unwanted))
			test.trigger(f)

			f.waitUntilTrue("the Secret is pruned", func() bool { return !f.exists(unwanted) })
		})
	}
}

// newManagerWithFreezingMetadata returns a manager that caches no Secrets, and whose watches of
// metadata deliver nothing once isFrozen is set.
func (f *fixture) newManagerWithFreezingMetadata(isFrozen *atomic.Bool) ctrl.Manager {
	config := rest.CopyConfig(adminConfig)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return freezingTransport{next, isFrozen} })
	options := withClientCache(client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}})
	options.Scheme, options.Metrics = scheme, metricsserver.Options{BindAddress: "0"}
	options.Controller.SkipNameValidation = new(true)
	options.Cache.DefaultNamespaces = map[string]cache.Config{f.ns: {}}
	mgr, err := ctrl.NewManager(config, options)
	f.must(err)
	return mgr
}

type freezingTransport struct {
	next     http.RoundTripper
	isFrozen *atomic.Bool
}

func (t freezingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(r)
	if err == nil && r.URL.Query().Has("watch") && strings.Contains(r.Header.Get("Accept"), "PartialObjectMetadata") {
		response.Body = freezingBody{response.Body, t.isFrozen}
	}
	return response, err
}

type freezingBody struct {
	io.ReadCloser
	isFrozen *atomic.Bool
}

func (b freezingBody) Read(into []byte) (int, error) {
	for {
		if n, err := b.ReadCloser.Read(into); err != nil || !b.isFrozen.Load() {
			return n, err
		}
	}
}

// An ordinary Secret is not cached, so it is always applied. Pruning needs no List for it, though,
// while the watched metadata shows no other member of the set.
func TestWantedSecretCostsNoList(t *testing.T) {
	f := newFixture(t)
	settings := func() *corev1.Secret {
		return &corev1.Secret{ObjectMeta: f.named("settings"), Data: map[string][]byte{"mode": []byte("fast")}}
	}
	var isWanted atomic.Bool
	isWanted.Store(true)
	requests := f.startLikeANewProject(func() []client.Object {
		if isWanted.Load() {
			return []client.Object{settings()}
		}
		return nil
	})
	f.waitUntilTrue("a reconcile has sent only the apply", func() bool { return requests.Load() == 1 })

	isWanted.Store(false)

	f.waitUntilTrue("the Secret is pruned", func() bool { return !f.exists(settings()) })
	f.waitUntilTrue("a reconcile has sent no request", func() bool { return requests.Load() == 0 })
}
