// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// BenchmarkRestartWithData restarts an operator that has the children of the stateful template. Its
// figures are for each owner, so they must not rise with the number of owners. Run it with
// -benchtime=1x.
func BenchmarkRestartWithData(b *testing.B) {
	for _, owners := range []int{100, 1000} {
		b.Run(fmt.Sprint("owners=", owners), func(b *testing.B) {
			namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "restart-"}}
			harness.Must(b, liveClient.Create(b.Context(), namespace))
			for i := range owners {
				site := &Site{ObjectMeta: metav1.ObjectMeta{Namespace: namespace.Name, Name: fmt.Sprint("site-", i)}}
				harness.Must(b, liveClient.Create(b.Context(), site))
			}
			runDataOperator(b, namespace.Name, owners)

			var cost *restartCost
			for b.Loop() {
				cost = runDataOperator(b, namespace.Name, owners)
			}

			b.ReportMetric(float64(cost.requests.Load())/float64(owners), "requests/owner")
			b.ReportMetric(float64(cost.bytes.Load())/float64(owners), "received-B/owner")
			b.ReportMetric(float64(cost.heap)/float64(owners), "heap-B/owner")
			if requests := cost.ofReconciles.Load(); requests > int64(owners)+maxStartRequests {
				b.Errorf("got %d requests from reconciles, want at most one for each of %d owners", requests, owners)
			}
		})
	}
}

// maxStartRequests allows for the discovery in the first reconciles.
const maxStartRequests = 10

// A restartCost is an HTTP transport that measures a manager's traffic.
type restartCost struct {
	next                          http.RoundTripper
	requests, ofReconciles, bytes atomic.Int64
	heap                          int64
}

func (c *restartCost) RoundTrip(r *http.Request) (*http.Response, error) {
	c.requests.Add(1)
	if controller.ReconcileIDFromContext(r.Context()) != "" {
		c.ofReconciles.Add(1)
	}
	response, err := c.next.RoundTrip(r)
	if err == nil {
		response.Body = countedBody{response.Body, &c.bytes}
	}
	return response, err
}

type countedBody struct {
	io.ReadCloser
	bytes *atomic.Int64
}

func (b countedBody) Read(into []byte) (int, error) {
	n, err := b.ReadCloser.Read(into)
	b.bytes.Add(int64(n))
	return n, err
}

func heapInUse() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// runDataOperator runs a new manager until it has reconciled each owner with success.
func runDataOperator(b *testing.B, namespace string, owners int) *restartCost {
	cost, heapBefore := &restartCost{}, heapInUse()
	config := rest.CopyConfig(adminConfig)
	config.QPS = -1
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { cost.next = next; return cost })
	options := withClientCache(client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}})
	options.Scheme, options.Logger, options.Metrics = scheme, logr.Discard(), metricsserver.Options{BindAddress: "0"}
	options.Cache.DefaultNamespaces = map[string]cache.Config{namespace: {}}
	mgr, err := ctrl.NewManager(config, options)
	harness.Must(b, err)

	var succeeded sync.Map
	done := make(chan struct{}, owners)
	reconciler := statusReconciler(mgr.GetClient(), func(ctx context.Context, site *Site) (ctrl.Result, error) {
		return ctrl.Result{}, applyStatefulChildren(ctx, mgr.GetClient(), site)
	})
	harness.Must(b, ctrl.NewControllerManagedBy(mgr).For(&Site{}, builder.IgnoreOwnStatus).TrackReads().
		WithOptions(controller.Options{MaxConcurrentReconciles: 8, SkipNameValidation: new(true)}).
		Complete(reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
			result, err := reconciler(ctx, req)
			if err == nil {
				if _, isRepeated := succeeded.LoadOrStore(req, true); !isRepeated {
					done <- struct{}{}
				}
			}
			return result, err
		})))

	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Minute)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() {
		if err := mgr.Start(ctx); err != nil {
			b.Errorf("the manager ended with %v", err)
		}
	})
	for i := range owners {
		select {
		case <-done:
		case <-ctx.Done():
			b.Fatalf("got %d reconciled owners, want %d", i, owners)
		}
	}
	cost.heap = heapInUse() - heapBefore
	return cost
}

func applyStatefulChildren(ctx context.Context, c client.Client, site *Site) error {
	meta, labels := metav1.ObjectMeta{Namespace: site.Namespace, Name: site.Name}, map[string]string{"site": site.Name}
	password := &corev1.Secret{ObjectMeta: meta, Data: map[string][]byte{"password": []byte(rand.Text())}}
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: meta}
	pvc.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	pvc.Spec.Resources.Requests = corev1.ResourceList{"storage": resource.MustParse("1Gi")}
	data := keep.Children{FieldOwner: "data", Kinds: []client.ObjectList{&corev1.SecretList{}, &corev1.PersistentVolumeClaimList{}}}
	if err := data.Apply(ctx, c, site, retained(password), retained(pvc)); err != nil {
		return err
	}

	server := &appsv1.StatefulSet{ObjectMeta: meta}
	server.Spec.Selector = &metav1.LabelSelector{MatchLabels: labels}
	server.Spec.Template.Labels = labels
	server.Spec.Template.Spec.Containers = []corev1.Container{{Name: "server", Image: "web:1"}}
	service := &corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone, Selector: labels}}
	return childSet(&appsv1.StatefulSetList{}, &corev1.ServiceList{}).Apply(ctx, c, site, server, service)
}
