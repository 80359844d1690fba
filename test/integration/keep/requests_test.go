// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager/metrics/server"
)

type countingKey struct{}

func TestUnchangedRenderedChildrenCostNoRequest(t *testing.T) {
	f := newFixture(t)
	var requests, quiet atomic.Int32
	config := rest.CopyConfig(cfg)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return transport(func(r *http.Request) (*http.Response, error) {
			if r.Context().Value(countingKey{}) != nil || strings.Contains(r.URL.Path, "absent") || r.URL.Path == "/apis" {
				requests.Add(1)
			}
			return next.RoundTrip(r)
		})
	})
	options := ctrl.Options{
		Scheme: scheme, Metrics: server.Options{BindAddress: "0"},
		Cache:  cache.Options{DefaultNamespaces: map[string]cache.Config{f.ns: {}}},
		Client: client.Options{Cache: &client.CacheOptions{Unstructured: true}},
	}
	options.Controller.SkipNameValidation = new(true)
	mgr, err := ctrl.NewManager(config, options)
	f.must(err)
	set := setOf(unstructuredList("v1", "ServiceList"), unstructuredList("apps/v1", "DeploymentList"),
		unstructuredList("absent.example.com/v1", "ThingList"))
	apply := reconcile.Func(func(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
		before := requests.Load()
		err := set.Apply(context.WithValue(ctx, countingKey{}, true), mgr.GetClient(), f.site, f.object(serviceYAML), f.object(webYAML))
		if err == nil && requests.Load() == before {
			quiet.Add(1)
		}
		return ctrl.Result{RequeueAfter: pollInterval}, err
	})
	f.must(ctrl.NewControllerManagedBy(mgr).For(&Site{}).TrackReads().Complete(apply))
	f.start(mgr)
	f.untilAtLeast(func() int { return int(quiet.Load()) }, 3)
}

// recordLog returns a context with a logger, and a function that returns what has been logged.
func recordLog(t *testing.T) (context.Context, func() string) {
	var mu sync.Mutex
	var log strings.Builder
	ctx := ctrl.LoggerInto(t.Context(), funcr.New(func(_, line string) {
		mu.Lock()
		defer mu.Unlock()
		log.WriteString(line)
	}, funcr.Options{}))
	return ctx, func() string {
		mu.Lock()
		defer mu.Unlock()
		return log.String()
	}
}

func TestLogSaysHowToCacheRenderedChildren(t *testing.T) {
	f := newFixture(t)
	ctx, log := recordLog(t)
	c, set := f.clientOf(ctrl.Options{}), setOf(unstructuredList("v1", "ServiceList"))
	for range 2 {
		f.must(set.Apply(ctx, c, f.site, f.object(serviceYAML)))
	}
	f.equal(strings.Count(log(), "CacheOptions{Unstructured: true}"), 1)
}

func TestLogNamesAChildsKindInDisableFor(t *testing.T) {
	f := newFixture(t)
	ctx, log := recordLog(t)
	c := f.clientOf(ctrl.Options{Client: client.Options{Cache: &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}}})
	set := setOf(&corev1.ConfigMapList{}, &corev1.SecretList{})
	f.must(set.Apply(ctx, c, f.site, f.configMap("page", "x")))
	f.must(client.IgnoreNotFound(c.Get(ctx, client.ObjectKey{Namespace: f.ns, Name: "no-child"}, &corev1.Secret{})))
	f.equal(log(), "")
	for range 2 {
		f.must(set.Apply(ctx, c, f.site, &corev1.Secret{ObjectMeta: f.named("one")}, &corev1.Secret{ObjectMeta: f.named("two")}))
	}
	f.equal(strings.Count(log(), "is in DisableFor"), 1)
	f.wantText(log(), `"kind"="Secret"`)
}

func TestLogSaysThatChildrenOfASecondClientAreNotTracked(t *testing.T) {
	tracked := (*ctrl.Builder).TrackReads
	owned := func(b *ctrl.Builder) *ctrl.Builder {
		return b.TrackReads().Owns(&corev1.ConfigMap{}, builder.OnlyMetadata)
	}
	for name, test := range map[string]struct {
		build  func(*ctrl.Builder) *ctrl.Builder
		second bool
		want   int
	}{
		"second client":    {tracked, true, 1},
		"manager's client": {tracked, false, 0},
		"with Owns":        {owned, true, 0},
		"no TrackReads":    {func(b *ctrl.Builder) *ctrl.Builder { return b }, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			logged, log := recordLog(t)
			mgr := f.newManager(ctrl.Options{Logger: ctrl.LoggerFrom(logged)})
			apply := reconcile.Func(func(ctx context.Context, _ ctrl.Request) (_ ctrl.Result, err error) {
				c := mgr.GetClient()
				if test.second { // a new one in each reconcile, as for impersonation
					c, err = client.New(cfg, client.Options{Scheme: scheme, Mapper: mgr.GetRESTMapper()})
				}
				if err == nil {
					err = setOf(&corev1.ConfigMapList{}).Apply(ctx, c, f.site, f.configMap("page", "x"))
				}
				f.reconciles.Add(1)
				return ctrl.Result{RequeueAfter: pollInterval}, err
			})
			f.must(test.build(ctrl.NewControllerManagedBy(mgr).For(&Site{})).Complete(apply))
			f.start(mgr)
			f.untilAtLeast(func() int { return int(f.reconciles.Load()) }, 3)
			f.eventually(f.pages, "page=x")
			f.equal(strings.Count(log(), "TrackReads does not watch children"), test.want)
		})
	}
}

// The client remembers that a kind was missing. That must not keep it from pruning a child that it has created since.
func TestKindIsInstalledLater(t *testing.T) {
	f := newFixture(t)
	c, set := f.clientOf(ctrl.Options{}), setOf(unstructuredList(f.ns+".example.com/v1", "ThingList"))
	f.must(set.Apply(t.Context(), c, f.site))
	f.must(live.Create(t.Context(), f.object(crdYAML)))
	f.untilSuccess(func() error { return set.Apply(t.Context(), c, f.site, f.object(thingYAML)) })
	f.must(set.Apply(t.Context(), c, f.site))
	f.wantGone(f.object(thingYAML))

	f.must(live.Delete(t.Context(), f.object(crdYAML)))
	f.untilError(func() error {
		return live.List(t.Context(), unstructuredList(f.ns+".example.com/v1", "ThingList"))
	})
	f.must(set.Apply(t.Context(), c, f.site))
}
