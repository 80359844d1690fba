// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// BenchmarkClaimsOfManyOwners counts the requests for PVCs, and the bytes of their responses, when
// many owners share a namespace. Each has a StatefulSet with Replace and three members. The figures are
// for each owner, so they must not rise with the number of owners. Run it with -benchtime=1x.
func BenchmarkClaimsOfManyOwners(b *testing.B) {
	bytesOfFew := map[string]float64{} // by step
	for _, owners := range []int{15, 150} {
		b.Run(fmt.Sprint("owners=", owners), func(b *testing.B) {
			report := func(step string, traffic *claimTraffic) {
				bytes := float64(traffic.bytes.Swap(0)) / float64(owners)
				b.ReportMetric(float64(traffic.requests.Swap(0))/float64(owners), "requests/"+step)
				b.ReportMetric(bytes, "B/"+step)

				if few, isKnown := bytesOfFew[step]; !isKnown {
					bytesOfFew[step] = bytes
				} else if bytes > 1.2*few {
					b.Errorf("%s: got %.0f bytes for each of %d owners, want about the %.0f of fewer owners", step, bytes, owners, few)
				}
			}

			for b.Loop() {
				namespace := createOwners(b, owners)
				operator := startFleetOperator(b, namespace, "db:1")
				operator.waitForOwners(b, owners)
				report("creation", &operator.traffic)

				createClaimsOfOwners(b, namespace, owners)
				operator.image.Store(new("db:2"))
				operator.waitForOwners(b, owners)
				report("rollout", &operator.traffic)

				operator.stop()
				operator = startFleetOperator(b, namespace, "db:2")
				operator.waitForOwners(b, owners)
				report("restart", &operator.traffic)
				operator.stop()
			}
		})
	}
}

// BenchmarkHeapOfPollingOwners checks that a controller's memory of its StatefulSets does not grow
// with the number of reconciles. Run it with -benchtime=1x.
func BenchmarkHeapOfPollingOwners(b *testing.B) {
	const (
		owners, warmUp, reconciles = 200, 20_000, 100_000
		maxGrowth                  = 10 // bytes per reconcile; keeping even one pointer for each would be close to it
	)
	namespace := createOwners(b, owners)
	createClaimsOfOwners(b, namespace, owners)
	operator := startFleetOperator(b, namespace, "db:1")
	operator.waitForOwners(b, owners)
	operator.waitForReconciles(b, warmUp)

	for b.Loop() {
		heapBefore, requestsBefore := operator.heapAtRest(), operator.traffic.requests.Load()
		operator.waitForReconciles(b, reconciles)
		heapAfter := operator.heapAtRest()

		growth := float64(heapAfter-heapBefore) / reconciles
		b.ReportMetric(float64(heapBefore), "heap-B-before")
		b.ReportMetric(float64(heapAfter), "heap-B-after")
		b.ReportMetric(growth, "growth-B/reconcile")
		if growth > maxGrowth {
			b.Errorf("got %.1f more bytes of heap per reconcile, want at most %d", growth, maxGrowth)
		}
		if requests := operator.traffic.requests.Load() - requestsBefore; requests > 0 {
			b.Errorf("got %d requests for PVCs from idle owners, want 0", requests)
		}
	}
}

// createOwners returns a new namespace with the Sites db0, db1 and so on.
func createOwners(b *testing.B, owners int) (namespace string) {
	created := &corev1.Namespace{GenerateName: "claims-"}
	harness.Must(b, liveClient.Create(b.Context(), created))
	for i := range owners {
		harness.Must(b, liveClient.Create(b.Context(), &Site{Namespace: created.Name, Name: fmt.Sprint("db", i)}))
	}
	return created.Name
}

func createClaimsOfOwners(b *testing.B, namespace string, owners int) {
	for i := range owners {
		createPVCs(b, namespace, fmt.Sprint("db", i), 3)
	}
}

// claimTraffic is an HTTP transport that counts the requests for PVCs, and the bytes of their responses.
type claimTraffic struct {
	next            http.RoundTripper
	requests, bytes atomic.Int64
}

func (c *claimTraffic) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := c.next.RoundTrip(r)
	if err == nil && isForClaims(r) {
		c.requests.Add(1)
		response.Body = countedBody{response.Body, &c.bytes}
	}
	return response, err
}

// A fleetOperator gives each Site in a namespace a StatefulSet of the same name, and keeps polling.
type fleetOperator struct {
	image      atomic.Pointer[string]
	traffic    claimTraffic
	reconciles atomic.Int64
	images     sync.Map     // the image that each Site has last applied with success, by name
	pause      sync.RWMutex // each reconcile holds it for reading
	stop       func()
}

func startFleetOperator(b *testing.B, namespace, image string) *fleetOperator {
	o := &fleetOperator{}
	o.image.Store(&image)
	config := rest.CopyConfig(adminConfig)
	config.QPS = -1
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { o.traffic.next = next; return &o.traffic })
	mgr, err := ctrl.NewManager(config, ctrl.Options{
		Scheme: scheme, Logger: logr.Discard(), Metrics: metricsserver.Options{BindAddress: "0"},
		Cache: cache.Options{DefaultNamespaces: map[string]cache.Config{namespace: {}}},
	})
	harness.Must(b, err)

	reconciler := statusReconciler(mgr.GetClient(), func(ctx context.Context, site *Site) (ctrl.Result, error) {
		defer o.reconciles.Add(1)
		image, labels := *o.image.Load(), map[string]string{"app": site.Name}
		broker := brokerIn(namespace, 3, image)
		broker.Name, broker.Spec.Selector, broker.Spec.Template.Labels = site.Name, &metav1.LabelSelector{MatchLabels: labels}, labels

		err := childSet(&appsv1.StatefulSetList{}).Apply(ctx, mgr.GetClient(), site, keep.With(broker, keep.Replace))
		if err == nil {
			o.images.Store(site.Name, image)
		}
		return ctrl.Result{RequeueAfter: pollInterval}, err
	})
	harness.Must(b, ctrl.NewControllerManagedBy(mgr).For(&Site{}).TrackReads().
		WithOptions(controller.Options{MaxConcurrentReconciles: 4, SkipNameValidation: new(true)}).
		Complete(reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
			o.pause.RLock()
			defer o.pause.RUnlock()
			return reconciler(ctx, req)
		})))

	ctx, cancel := context.WithCancel(b.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := mgr.Start(ctx); err != nil {
			b.Errorf("the manager ended with %v", err)
		}
	})
	o.stop = func() {
		cancel()
		running.Wait()
	}
	b.Cleanup(o.stop)
	return o
}

// heapAtRest returns the size of the heap while no reconcile runs. Otherwise, it would include the
// garbage that the workers have made since the collection began.
func (o *fleetOperator) heapAtRest() int64 {
	o.pause.Lock()
	defer o.pause.Unlock()
	return heapInUse()
}

// waitForOwners waits until the given number of Sites have applied the current image.
func (o *fleetOperator) waitForOwners(b *testing.B, owners int) {
	waitForCount(b, "owners with the current image", int64(owners), func() (count int64) {
		for _, image := range o.images.Range {
			if image == *o.image.Load() {
				count++
			}
		}
		return count
	})
}

// waitForReconciles waits until the given number of further reconciles have run.
func (o *fleetOperator) waitForReconciles(b *testing.B, count int64) {
	before := o.reconciles.Load()
	waitForCount(b, "reconciles", count, func() int64 { return o.reconciles.Load() - before })
}

func waitForCount(b *testing.B, what string, want int64, count func() int64) {
	for deadline := time.Now().Add(10 * time.Minute); count() < want; time.Sleep(pollInterval) {
		if time.Now().After(deadline) {
			b.Fatalf("got %d %s, want %d", count(), what, want)
		}
	}
}
