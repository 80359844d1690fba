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
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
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
	f.until(func() bool { return quiet.Load() >= 3 })
}

func TestLogSaysHowToCacheRenderedChildren(t *testing.T) {
	f := newFixture(t)
	var mu sync.Mutex
	var log strings.Builder
	ctx := ctrl.LoggerInto(t.Context(), funcr.New(func(_, line string) {
		mu.Lock()
		defer mu.Unlock()
		log.WriteString(line)
	}, funcr.Options{}))
	c, set := f.clientOf(ctrl.Options{}), setOf(unstructuredList("v1", "ServiceList"))
	for range 2 {
		f.must(set.Apply(ctx, c, f.site, f.object(serviceYAML)))
	}
	mu.Lock()
	defer mu.Unlock()
	f.equal(strings.Count(log.String(), "CacheOptions{Unstructured: true}"), 1)
}

// The client remembers that a kind was missing. That must not keep it from pruning a child that it has created since.
func TestKindIsInstalledLater(t *testing.T) {
	f := newFixture(t)
	c, set := f.clientOf(ctrl.Options{}), setOf(unstructuredList(f.ns+".example.com/v1", "ThingList"))
	f.must(set.Apply(t.Context(), c, f.site))
	f.must(live.Create(t.Context(), f.object(crdYAML)))
	f.until(func() bool { return set.Apply(t.Context(), c, f.site, f.object(thingYAML)) == nil })
	f.must(set.Apply(t.Context(), c, f.site))
	f.equal(f.exists(f.object(thingYAML)), false)

	f.must(live.Delete(t.Context(), f.object(crdYAML)))
	f.until(func() bool {
		return live.List(t.Context(), unstructuredList(f.ns+".example.com/v1", "ThingList")) != nil
	})
	f.must(set.Apply(t.Context(), c, f.site))
}
