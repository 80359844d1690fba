// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// lifecycleCases have what happens when caches, leaders and controllers start and end.
func lifecycleCases() []testCase {
	return []testCase{
		{"lifecycle", "metrics of an ended controller", "the metric series of an unmanaged controller are removed when its Start returns", seriesAfterEnd},
		{"lifecycle", "an object does not fit its type", "a custom resource that cannot be decoded does not stop the cache of its kind", readBesideUndecodable},
		{"lifecycle", "a new leader's watch is late", "a new leader first lets its cache catch up with the server", readAsNewLeader},
	}
}

// inBackground runs start until stop is called, which waits for it.
func inBackground(t *testing.T, start func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { _ = start(ctx) }) // the cases observe whether it ran
	return func() { cancel(); wg.Wait() }
}

func seriesAfterEnd(t *testing.T, o *outcome) {
	name := uniqueName(t)
	c, err := controller.NewUnmanaged(name, controller.Options{
		Reconciler: reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) { return reconcile.Result{}, nil }),
	})
	must(t, err)
	exported := func() bool {
		families, err := metrics.Registry.Gather()
		must(t, err)
		return strings.Contains(fmt.Sprint(families), strconv.Quote(name))
	}
	stop := inBackground(t, c.Start)
	o.note("while it runs", within(timeout, exported))
	stop()
	o.note("afterwards", exported())
}

// smallWidget cannot hold all sizes that the CRD allows.
type smallWidget struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              map[string]int8 `json:"spec"`
}

type smallWidgetList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []smallWidget `json:"items"`
}

func (w *smallWidget) DeepCopyObject() runtime.Object     { return new(*w) }
func (l *smallWidgetList) DeepCopyObject() runtime.Object { return new(*l) }

func readBesideUndecodable(t *testing.T, o *outcome) {
	ns, s := namespace(t), runtime.NewScheme()
	s.AddKnownTypeWithName(widgetKind, &smallWidget{})
	s.AddKnownTypeWithName(widgetKind.GroupVersion().WithKind("WidgetList"), &smallWidgetList{})
	metav1.AddToGroupVersion(s, widgetKind.GroupVersion())
	large := widget(ns, "large")
	large.Object["spec"] = map[string]any{"size": int64(1000)}
	must(t, newClient(t).Create(t.Context(), large))
	must(t, newClient(t).Create(t.Context(), widget(ns, "small")))
	ctx, giveUp := context.WithTimeout(t.Context(), timeout)
	defer giveUp()
	c, err := cache.New(server, cache.Options{
		Scheme: s, DefaultNamespaces: map[string]cache.Config{ns: {}},
		DefaultWatchErrorHandler: func(context.Context, *toolscache.Reflector, error) { giveUp() },
	})
	must(t, err)
	defer inBackground(t, c.Start)()
	c.WaitForCacheSync(ctx)
	for _, name := range []string{"small", "large"} {
		o.note(name+" is read", c.Get(ctx, client.ObjectKey{Namespace: ns, Name: name}, &smallWidget{}) == nil)
	}
}

// takeover writes an object just before the manager learns that it leads, and delays the event.
type takeover struct {
	http.RoundTripper
	object *corev1.ConfigMap
	late   *atomic.Bool
}

func (k takeover) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := k.RoundTripper.RoundTrip(r)
	switch {
	case err != nil:
	case r.URL.Query().Has("watch"):
		response.Body = lateEvents{response.Body, k.late}
	case r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/leases"):
		k.late.Store(true)
		_, err = truth.CoreV1().ConfigMaps(k.object.Namespace).Create(r.Context(), k.object, metav1.CreateOptions{})
	}
	return response, err
}

type lateEvents struct {
	io.ReadCloser
	late *atomic.Bool
}

func (e lateEvents) Read(p []byte) (int, error) {
	n, err := e.ReadCloser.Read(p)
	if e.late.Swap(false) {
		time.Sleep(2 * time.Second) // far longer than a manager needs to announce that it leads
	}
	return n, err
}

func readAsNewLeader(t *testing.T, o *outcome) {
	ns, cfg, late := namespace(t), rest.CopyConfig(server), &atomic.Bool{}
	last := newConfigMap(ns, "last", nil)
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper { return takeover{next, last, late} })
	mgr, err := manager.New(cfg, manager.Options{
		LeaderElection: true, LeaderElectionID: "late", LeaderElectionNamespace: ns,
		Metrics: metricsserver.Options{BindAddress: "0"}, Cache: cache.Options{DefaultNamespaces: map[string]cache.Config{ns: {}}},
	})
	must(t, err)
	must(t, errorOf(mgr.GetCache().GetInformer(t.Context(), &corev1.ConfigMap{})))
	defer inBackground(t, mgr.Start)()
	select {
	case <-mgr.Elected():
		o.note("the last write", mgr.GetCache().Get(t.Context(), client.ObjectKeyFromObject(last), &corev1.ConfigMap{}))
	case <-time.After(timeout):
		t.Fatal("not elected")
	}
}
