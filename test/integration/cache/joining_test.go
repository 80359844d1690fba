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

func TestOwnNamespaceIsReadBeforeItsEvent(t *testing.T) {
	t.Parallel()
	selected, ctx := map[string]string{"selected-by": namespace(t)}, t.Context()
	var held atomic.Bool
	late := rest.CopyConfig(config)
	late.Wrap(func(next http.RoundTripper) http.RoundTripper { return lateNamespaces{next, &held} })
	c := start(t, late, func(o *cluster.Options) { o.Cache.NamespaceSelector = labels.SelectorFromSet(selected) }).GetClient()
	count := func(opts ...client.ListOption) int {
		var list corev1.ConfigMapList
		must(t, c.List(ctx, &list, opts...))
		return len(list.Items)
	}
	count()
	held.Store(true)

	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "t-", Labels: selected}}
	must(t, c.Create(ctx, ns))
	m := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: "m"}}
	must(t, c.Create(ctx, m))
	must(t, c.Get(ctx, client.ObjectKeyFromObject(m), m))
	all, inside, cached := count(), count(client.InNamespace(ns.Name)), count(client.DisableReadYourWritesConsistency)
	if all != 1 || inside != 1 || cached != 0 {
		t.Errorf("%d objects in all namespaces, %d in the new one and %d in the cache, want 1, 1 and 0", all, inside, cached)
	}
	must(t, c.Delete(ctx, m))
	if left := count(); left != 0 {
		t.Errorf("%d objects are left after the deletion", left)
	}
}
