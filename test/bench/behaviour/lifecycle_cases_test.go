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
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// lifecycleCases cover what happens when caches, leaders and controllers start and end.
func lifecycleCases() []testCase {
	return inArea("lifecycle", []testCase{
		{name: "metrics of an ended controller", run: seriesAfterEnd,
			why: "the metric series of an unmanaged controller are removed when its Start returns"},
		{name: "an object does not fit its type", run: readBesideUndecodable,
			why: "a custom resource that cannot be decoded does not stop the cache of its kind"},
		{name: "a new leader's watch is late", run: readAsNewLeader,
			why: "a new leader first lets its cache catch up with the server"},
	})
}

// seriesAfterEnd checks whether the metrics of a controller outlive it.
func seriesAfterEnd(t *testing.T, o *outcome) {
	name := uniqueName(t)
	c, err := controller.NewUnmanaged(name, controller.Options{Reconciler: nothing})
	must(t, err)
	hasMetrics := func() bool {
		families, err := metrics.Registry.Gather()
		must(t, err)
		return strings.Contains(fmt.Sprint(families), strconv.Quote(name))
	}

	stop := runInBackground(t, c.Start)
	o.expect(t, "while it runs", within(timeout, hasMetrics), true)

	stop()
	o.expect(t, "afterwards", hasMetrics(), perLibrary{upstream: true, wherry: false})
}

// smallWidget cannot hold all sizes that the CRD allows.
type smallWidget struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              map[string]int8 `json:"spec"`
}

func (w *smallWidget) DeepCopyObject() runtime.Object { return new(*w) }

type smallWidgetList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []smallWidget `json:"items"`
}

func (l *smallWidgetList) DeepCopyObject() runtime.Object { return new(*l) }

// readBesideUndecodable checks whether one object that cannot be decoded makes the others of its
// kind unreadable.
func readBesideUndecodable(t *testing.T, o *outcome) {
	ns := namespace(t)
	large := widget(ns, "large")
	large.Object["spec"] = map[string]any{"size": int64(1000)} // overflows an int8
	must(t, newClient(t).Create(t.Context(), large))
	must(t, newClient(t).Create(t.Context(), widget(ns, "small")))

	s := runtime.NewScheme()
	s.AddKnownTypeWithName(widgetKind, &smallWidget{})
	s.AddKnownTypeWithName(widgetKind.GroupVersion().WithKind("WidgetList"), &smallWidgetList{})
	metav1.AddToGroupVersion(s, widgetKind.GroupVersion())

	ctx, giveUp := context.WithTimeout(t.Context(), timeout)
	defer giveUp()
	c, err := cache.New(server, cache.Options{
		Scheme:            s,
		DefaultNamespaces: map[string]cache.Config{ns: {}},
		// An informer whose list fails never syncs, so the reads need not wait for their timeout.
		DefaultWatchErrorHandler: func(context.Context, *toolscache.Reflector, error) { giveUp() },
	})
	must(t, err)
	stop := runInBackground(t, c.Start)
	defer stop()
	c.WaitForCacheSync(ctx)

	err = c.Get(ctx, objectKey(ns, "small"), &smallWidget{})
	o.expect(t, "small is read", err == nil, perLibrary{upstream: false, wherry: true})
	err = c.Get(ctx, objectKey(ns, "large"), &smallWidget{})
	o.expect(t, "large is read", err == nil, false)
}

// readAsNewLeader checks whether a new leader sees the last write of its predecessor, although the
// watch event for it is delayed.
func readAsNewLeader(t *testing.T, o *outcome) {
	ns := namespace(t)
	lastWrite := newConfigMap(ns, "last", nil)
	var delayNext atomic.Bool
	cfg := rest.CopyConfig(server)
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return takeoverTransport{next: next, lastWrite: lastWrite, delayNext: &delayNext}
	})
	mgr, err := manager.New(cfg, manager.Options{
		LeaderElection:          true,
		LeaderElectionID:        "late",
		LeaderElectionNamespace: ns,
		Metrics:                 metricsserver.Options{BindAddress: "0"},
		Cache:                   cache.Options{DefaultNamespaces: map[string]cache.Config{ns: {}}},
	})
	must(t, err)
	_, err = mgr.GetCache().GetInformer(t.Context(), &corev1.ConfigMap{}) // syncs before the election
	must(t, err)

	stop := runInBackground(t, mgr.Start)
	defer stop()
	if !startedSoon(t, mgr.Elected()) {
		t.Fatal("not elected")
	}

	err = mgr.GetCache().Get(t.Context(), client.ObjectKeyFromObject(lastWrite), &corev1.ConfigMap{})
	o.expect(t, "the last write", err, perLibrary{upstream: "NotFound", wherry: "ok"})
}

// takeoverTransport plays the previous leader. It creates lastWrite just before the manager learns
// that it has the lease, and delays the watch event.
type takeoverTransport struct {
	next      http.RoundTripper
	lastWrite *corev1.ConfigMap
	delayNext *atomic.Bool
}

func (tr takeoverTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := tr.next.RoundTrip(r)
	if err != nil {
		return response, err
	}
	switch {
	case r.URL.Query().Has("watch"):
		response.Body = delayableBody{ReadCloser: response.Body, delayNext: tr.delayNext}
	case r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/leases"):
		tr.delayNext.Store(true)
		_, err = truth.CoreV1().ConfigMaps(tr.lastWrite.Namespace).Create(r.Context(), tr.lastWrite, metav1.CreateOptions{})
	}
	return response, err
}

// delayableBody is the body of a watch. It holds back one read after delayNext is set.
type delayableBody struct {
	io.ReadCloser
	delayNext *atomic.Bool
}

func (e delayableBody) Read(p []byte) (int, error) {
	n, err := e.ReadCloser.Read(p)
	if e.delayNext.Swap(false) {
		time.Sleep(2 * time.Second) // far longer than a manager needs to announce that it leads
	}
	return n, err
}
