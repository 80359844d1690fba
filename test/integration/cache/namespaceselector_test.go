// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/internal/expect"
)

// lateNamespaces is a transport whose watches of namespaces bring no more events once held is set.
type lateNamespaces struct {
	next http.RoundTripper
	held *atomic.Bool
}

func (l lateNamespaces) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := l.next.RoundTrip(req)
	if err == nil && strings.HasSuffix(req.URL.Path, "/namespaces") && req.URL.Query().Get("watch") == "true" {
		resp.Body = heldEvents{resp.Body, req.Context(), l.held}
	}
	return resp, err
}

// heldEvents is the body of a watch. Once held is set, it blocks until the request ends.
type heldEvents struct {
	io.ReadCloser
	ctx  context.Context
	held *atomic.Bool
}

func (h heldEvents) Read(p []byte) (int, error) {
	n, err := h.ReadCloser.Read(p)
	if h.held.Load() {
		<-h.ctx.Done()
		return 0, h.ctx.Err()
	}
	return n, err
}

// With a NamespaceSelector, the cache learns of a new namespace from a watch. A client that has
// just created a matching namespace must read its own writes there, even before that event arrives.
func TestOwnNamespaceIsReadBeforeItsEvent(t *testing.T) {
	t.Parallel()
	selected, ctx := map[string]string{"selected-by": namespace(t)}, t.Context()
	var held atomic.Bool
	cfg := rest.CopyConfig(config)
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper { return lateNamespaces{next, &held} })
	c := start(t, cfg, func(o *cluster.Options) {
		o.Cache.NamespaceSelector = labels.SelectorFromSet(selected)
	}).GetClient()
	countConfigMaps := func(opts ...client.ListOption) int {
		var list corev1.ConfigMapList
		must(t, c.List(ctx, &list, opts...))
		return len(list.Items)
	}
	countConfigMaps() // starts the informers
	held.Store(true)

	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "t-", Labels: selected}}
	must(t, c.Create(ctx, ns))
	cm := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: "m"}}
	must(t, c.Create(ctx, cm))

	must(t, c.Get(ctx, client.ObjectKeyFromObject(cm), cm))
	expect.Equal(t, "ConfigMaps in all namespaces", countConfigMaps(), 1)
	expect.Equal(t, "ConfigMaps in the new namespace", countConfigMaps(client.InNamespace(ns.Name)), 1)
	expect.Equal(t, "ConfigMaps in the cache itself",
		countConfigMaps(client.DisableReadYourWritesConsistency), 0)

	must(t, c.Delete(ctx, cm))
	expect.Equal(t, "ConfigMaps after the deletion", countConfigMaps(), 0)
}
