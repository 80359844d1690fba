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

// caches are the caches of both libraries for ConfigMaps.
type caches struct {
	plane        *plane
	client       client.Client // Wherry's
	ours, theirs view
}

func newCaches(p *plane, config *rest.Config) *caches {
	t, c := p.t, &caches{plane: p}
	c.ours.versions, c.theirs.versions = map[string]string{}, map[string]string{}
	ours, err := cluster.New(c.ours.counted(config), func(o *cluster.Options) { o.Scheme = scheme.Scheme })
	must(t, err)
	theirs, err := upstreamcache.New(c.theirs.counted(config), upstreamcache.Options{})
	must(t, err)
	ourInformer, err := ours.GetCache().GetInformer(t.Context(), &corev1.ConfigMap{})
	must(t, err)
	theirInformer, err := theirs.GetInformer(t.Context(), &corev1.ConfigMap{})
	must(t, err)
	must(t, errorOf(ourInformer.AddEventHandler(&c.ours)), errorOf(theirInformer.AddEventHandler(&c.theirs)))
	c.client = ours.GetClient()
	background(t, ours.Start)
	background(t, theirs.Start)
	c.await(&c.ours, &c.theirs)
	// A reflector does not resume a watch that ends early and without an event.
	p.create("watched", 1)
	c.await(&c.ours, &c.theirs)
	return c
}

// background runs start until the test ends.
func background(t *testing.T, start func(context.Context) error) {
	ended := make(chan error, 1)
	go func() { ended <- start(t.Context()) }()
	t.Cleanup(func() { must(t, <-ended) })
}

// await waits until the views agree with the server. Then Wherry's reads must agree too.
func (c *caches) await(views ...*view) {
	t := c.plane.t
	t.Helper()
	live, err := c.plane.configMaps().List(t.Context(), metav1.ListOptions{})
	must(t, err)
	want := versionsOf(live)
	for _, v := range views {
		eventually(t, func() error {
			v.mu.Lock()
			defer v.mu.Unlock()
			if !maps.Equal(v.versions, want) {
				return fmt.Errorf("a handler is stale (Wherry's: %t): it knows %d objects after %d lists, the server has %d",
					v == &c.ours, len(v.versions), v.lists.Load(), len(want))
			}
			return nil
		})
	}
	var cached corev1.ConfigMapList
	must(t, c.client.List(t.Context(), &cached, client.InNamespace(namespace)))
	if !maps.Equal(versionsOf(&cached), want) {
		t.Fatalf("a List of %d objects differs from the server's %d", len(cached.Items), len(want))
	}
}

// expectRecovery checks that both caches recover from an outage, and Wherry's no later.
func (c *caches) expectRecovery(begun time.Time) {
	c.plane.t.Helper()
	c.await(&c.theirs, &c.ours)
	noLater(c.plane.t, "recovered", c.ours.changed.Load().Sub(begun), c.theirs.changed.Load().Sub(begun), oneMoreAttempt)
}

func versionsOf(list *corev1.ConfigMapList) map[string]string {
	versions := map[string]string{}
	for _, m := range list.Items {
		versions[m.Name] = m.ResourceVersion
	}
	return versions
}

// view is what an event handler knows. Unlike a read, it cannot hide a stale cache by asking the server.
type view struct {
	mu             sync.Mutex
	versions       map[string]string // by name
	changed        atomic.Pointer[time.Time]
	lists, watches atomic.Int32 // that the server has accepted
}

func (v *view) OnUpdate(_, obj any) { v.OnAdd(obj, false) }

func (v *view) OnAdd(obj any, _ bool) {
	m := obj.(*corev1.ConfigMap)
	v.record(m, m.ResourceVersion)
}

func (v *view) OnDelete(obj any) {
	if unknown, ok := obj.(toolscache.DeletedFinalStateUnknown); ok {
		obj = unknown.Obj
	}
	v.record(obj.(*corev1.ConfigMap), "")
}

// record stores the version of an object, which is empty after its deletion.
func (v *view) record(m *corev1.ConfigMap, version string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if m.Namespace != namespace || v.versions[m.Name] == version {
		return
	}
	v.changed.Store(new(time.Now()))
	if v.versions[m.Name] = version; version == "" {
		delete(v.versions, m.Name)
	}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// counted returns a copy of config that counts the informer's requests.
func (v *view) counted(config *rest.Config) *rest.Config {
	config = rest.CopyConfig(config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return roundTripper(func(r *http.Request) (*http.Response, error) {
			response, err := next.RoundTrip(r)
			switch {
			case err != nil || response.StatusCode != http.StatusOK || !strings.HasSuffix(r.URL.Path, "/v1/configmaps"):
			case r.URL.Query().Has("watch"):
				v.watches.Add(1)
			default:
				v.lists.Add(1)
			}
			return response, err
		})
	})
	return config
}
