// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package stock_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	upstreamcache "sigs.k8s.io/controller-runtime/pkg/cache"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
)

// cachePair is a ConfigMap cache of Wherry and one of controller-runtime (upstream), each observed
// by an event handler.
type cachePair struct {
	plane            *controlPlane
	wherryClient     client.Client // reads from Wherry's cache
	wherry, upstream *handlerView
}

// startCaches runs both caches until the test ends. It returns when both are watching.
func startCaches(plane *controlPlane, config *rest.Config) *cachePair {
	t := plane.t
	c := &cachePair{
		plane:    plane,
		wherry:   &handlerView{library: "Wherry", versions: map[string]string{}},
		upstream: &handlerView{library: "controller-runtime", versions: map[string]string{}},
	}

	wherryCluster, err := cluster.New(c.wherry.countRequests(config), func(opts *cluster.Options) {
		opts.Scheme = scheme.Scheme
	})
	must(t, err)
	wherryInformer, err := wherryCluster.GetCache().GetInformer(t.Context(), &corev1.ConfigMap{})
	must(t, err)
	_, err = wherryInformer.AddEventHandler(c.wherry)
	must(t, err)
	c.wherryClient = wherryCluster.GetClient()

	upstreamCache, err := upstreamcache.New(c.upstream.countRequests(config), upstreamcache.Options{})
	must(t, err)
	upstreamInformer, err := upstreamCache.GetInformer(t.Context(), &corev1.ConfigMap{})
	must(t, err)
	_, err = upstreamInformer.AddEventHandler(c.upstream)
	must(t, err)

	runInBackground(t, wherryCluster.Start)
	runInBackground(t, upstreamCache.Start)
	c.waitUntilCurrent(c.wherry, c.upstream)

	// Send one event, because a reflector does not resume a watch that ends early without any.
	plane.createConfigMaps("watched", 1)
	c.waitUntilCurrent(c.wherry, c.upstream)
	return c
}

// runInBackground runs start until the test ends.
func runInBackground(t *testing.T, start func(context.Context) error) {
	ended := make(chan error, 1)
	go func() { ended <- start(t.Context()) }()
	t.Cleanup(func() { must(t, <-ended) })
}

// waitUntilCurrent waits until the views agree with the server, and then checks that a List from
// Wherry's cache does too.
func (c *cachePair) waitUntilCurrent(views ...*handlerView) {
	t := c.plane.t
	t.Helper()
	live, err := c.plane.configMaps().List(t.Context(), metav1.ListOptions{})
	must(t, err)
	want := versionsOf(live)

	for _, view := range views {
		eventually(t, func() error { return view.checkVersions(want) })
	}

	var cached corev1.ConfigMapList
	must(t, c.wherryClient.List(t.Context(), &cached, client.InNamespace(namespace)))
	if !maps.Equal(versionsOf(&cached), want) {
		t.Fatalf("a List of %d objects differs from the server's %d", len(cached.Items), len(want))
	}
}

// expectRecovery checks that both caches catch up after an outage, and that Wherry's is not slower.
func (c *cachePair) expectRecovery(outageStart time.Time) {
	c.plane.t.Helper()
	c.waitUntilCurrent(c.upstream, c.wherry)

	wherryTime := c.wherry.lastChange.Load().Sub(outageStart)
	upstreamTime := c.upstream.lastChange.Load().Sub(outageStart)
	expectNotSlower(c.plane.t, "recovered", wherryTime, upstreamTime, factorOneMoreAttempt)
}

// versionsOf returns the resourceVersion of each item by name.
func versionsOf(list *corev1.ConfigMapList) map[string]string {
	versions := map[string]string{}
	for _, m := range list.Items {
		versions[m.Name] = m.ResourceVersion
	}
	return versions
}

// handlerView is an event handler that remembers which ConfigMaps it was told about. Unlike a read,
// it cannot hide a stale cache by asking the server.
type handlerView struct {
	library        string
	lastChange     atomic.Pointer[time.Time]
	lists, watches atomic.Int32 // successful requests of the informer

	mu       sync.Mutex
	versions map[string]string // resourceVersions by name
}

func (v *handlerView) OnUpdate(_, obj any) { v.OnAdd(obj, false) }

func (v *handlerView) OnAdd(obj any, _ bool) {
	m := obj.(*corev1.ConfigMap)
	v.record(m, m.ResourceVersion)
}

func (v *handlerView) OnDelete(obj any) {
	if unknown, ok := obj.(toolscache.DeletedFinalStateUnknown); ok {
		obj = unknown.Obj
	}
	v.record(obj.(*corev1.ConfigMap), "")
}

// record stores the version of an object. An empty version means that it was deleted.
func (v *handlerView) record(cm *corev1.ConfigMap, version string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if cm.Namespace != namespace || v.versions[cm.Name] == version {
		return
	}

	v.lastChange.Store(new(time.Now()))
	if version == "" {
		delete(v.versions, cm.Name)
	} else {
		v.versions[cm.Name] = version
	}
}

// checkVersions returns an error unless the handler knows exactly these versions.
func (v *handlerView) checkVersions(want map[string]string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !maps.Equal(v.versions, want) {
		return fmt.Errorf("the handler of %s is stale: it knows %d objects after %d lists, the server has %d",
			v.library, len(v.versions), v.lists.Load(), len(want))
	}
	return nil
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// countRequests returns a copy of config that counts the informer's lists and watches. A streamed
// list counts as a watch.
func (v *handlerView) countRequests(config *rest.Config) *rest.Config {
	config = rest.CopyConfig(config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return roundTripper(func(r *http.Request) (*http.Response, error) {
			response, err := next.RoundTrip(r)
			succeeded := err == nil && response.StatusCode == http.StatusOK
			if succeeded && strings.HasSuffix(r.URL.Path, "/v1/configmaps") {
				if r.URL.Query().Has("watch") {
					v.watches.Add(1)
				} else {
					v.lists.Add(1)
				}
			}
			return response, err
		})
	})
	return config
}
