// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover the requests that Apply sends, and the hints that it logs if the client's
// configuration causes needless requests or missed events.

// With a cache for unstructured objects, applying unchanged children needs no request at all. Not
// even a kind that is not installed causes discovery in every reconcile.
func TestUnchangedRenderedChildrenCostNoRequest(t *testing.T) {
	type fromApplyKey struct{} // marks Apply's context, to tell its requests from the cache's
	f := newFixture(t)
	var requests, reconcilesWithoutRequests atomic.Int32
	options := withClientCache(client.CacheOptions{Unstructured: true})
	mgr := f.newObservedManager(options, func(r *http.Request) {
		isFromApply := r.Context().Value(fromApplyKey{}) != nil
		isDiscovery := r.URL.Path == "/apis" || strings.Contains(r.URL.Path, "absent")
		if isFromApply || isDiscovery {
			requests.Add(1)
		}
	})
	set := childSet(
		unstructuredList("v1", "ServiceList"),
		unstructuredList("apps/v1", "DeploymentList"),
		unstructuredList("absent.example.com/v1", "ThingList"),
	)
	reconciler := reconcile.Func(func(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
		ctx = context.WithValue(ctx, fromApplyKey{}, true)
		before := requests.Load()
		err := set.Apply(ctx, mgr.GetClient(), f.site, f.object(serviceYAML), f.object(deploymentYAML))
		if err == nil && requests.Load() == before {
			reconcilesWithoutRequests.Add(1)
		}
		return ctrl.Result{RequeueAfter: pollInterval}, err
	})
	f.must(ctrl.NewControllerManagedBy(mgr).For(&Site{}).TrackReads().Complete(reconciler))

	f.start(mgr)

	f.waitUntilTrue("three reconciles have sent no request", func() bool {
		return reconcilesWithoutRequests.Load() >= 3
	})
}

// By default, unstructured objects are not cached. The log names the option, but only once.
func TestLogSaysHowToCacheRenderedChildren(t *testing.T) {
	f := newFixture(t)
	ctx, readLog := recordLog(t)
	c := f.cachedClient(ctrl.Options{})
	set := childSet(unstructuredList("v1", "ServiceList"))

	f.must(f.reconcileTimes(2, func(reconcileCtx context.Context) error {
		return set.Apply(log.IntoContext(reconcileCtx, log.FromContext(ctx)), c, f.site, f.object(serviceYAML))
	})...)

	expect.Equal(t, "hints in the log", strings.Count(readLog(), "CacheOptions{Unstructured: true}"), 1)
}

func TestLogNamesAChildsKindInDisableFor(t *testing.T) {
	f := newFixture(t)
	ctx, readLog := recordLog(t)
	c := f.cachedClient(withClientCache(client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}))
	set := childSet(&corev1.ConfigMapList{}, &corev1.SecretList{})

	// There is no hint while no child is a Secret, even if the operator reads one.
	f.must(f.reconcileOnce(func(reconcileCtx context.Context) error {
		ctx := log.IntoContext(reconcileCtx, log.FromContext(ctx))
		err := c.Get(ctx, client.ObjectKey{Namespace: f.ns, Name: "no-child"}, &corev1.Secret{})
		return errors.Join(client.IgnoreNotFound(err), set.Apply(ctx, c, f.site, f.configMap("page", "x")))
	}))
	expect.Equal(t, "log", readLog(), "")

	// Two calls with two Secrets each cause one hint.
	f.must(f.reconcileTimes(2, func(reconcileCtx context.Context) error {
		return set.Apply(log.IntoContext(reconcileCtx, log.FromContext(ctx)), c, f.site,
			&corev1.Secret{ObjectMeta: f.named("one")},
			&corev1.Secret{ObjectMeta: f.named("two")})
	})...)
	expect.Equal(t, "hints in the log", strings.Count(readLog(), "is in DisableFor"), 1)
	expect.Contains(t, "log", readLog(), `"kind"="Secret"`)
}

// TrackReads watches only what the manager's client reads. A controller that relies on it, but
// applies its children with another client, gets one hint.
func TestLogSaysThatChildrenOfASecondClientAreNotTracked(t *testing.T) {
	tests := map[string]struct {
		trackReads, owns, secondClient bool
		wantHints                      int
	}{
		"second client":    {trackReads: true, secondClient: true, wantHints: 1},
		"manager's client": {trackReads: true, wantHints: 0},
		"with Owns":        {trackReads: true, owns: true, secondClient: true, wantHints: 0},
		"no TrackReads":    {secondClient: true, wantHints: 0},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			logCtx, readLog := recordLog(t)
			mgr := f.newManager(ctrl.Options{Logger: ctrl.LoggerFrom(logCtx)})
			getClient := func() (client.Client, error) {
				if test.secondClient { // a new one in each reconcile, as for impersonation
					return client.New(adminConfig, client.Options{Scheme: scheme, Mapper: mgr.GetRESTMapper()})
				}
				return mgr.GetClient(), nil
			}
			reconciler := reconcile.Func(func(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
				defer f.finishedReconciles.Add(1)
				c, err := getClient()
				if err != nil {
					return ctrl.Result{}, err
				}
				err = childSet(&corev1.ConfigMapList{}).Apply(ctx, c, f.site, f.configMap("page", "x"))
				return ctrl.Result{RequeueAfter: pollInterval}, err
			})

			sites := ctrl.NewControllerManagedBy(mgr).For(&Site{})
			if test.trackReads {
				sites = sites.TrackReads()
			}
			if test.owns {
				sites = sites.Owns(&corev1.ConfigMap{}, builder.OnlyMetadata)
			}
			f.must(sites.Complete(reconciler))
			f.start(mgr)

			f.waitUntilTrue("three reconciles have run", func() bool { return f.finishedReconciles.Load() >= 3 })
			f.waitForConfigMaps("page=x")
			hints := strings.Count(readLog(), "TrackReads does not watch children")
			expect.Equal(t, "hints in the log", hints, test.wantHints)
		})
	}
}
