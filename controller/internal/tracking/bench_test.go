// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
)

// BenchmarkEvent measures the time from a change on the server to the end of the one reconcile that
// it causes. That time should not grow with the number of keys whose reads are tracked.
func BenchmarkEvent(b *testing.B) {
	for _, podCount := range []int{1000, 10000} {
		b.Run(fmt.Sprint(podCount, " keys"), func(b *testing.B) {
			server := servertest.New(secretResource)
			for i := range podCount {
				server.Put(pod(strconv.Itoa(i)))
			}
			heapBefore := heapInUse()
			results := startPodController(b, server, podCount)
			heapGrowth := heapInUse() - heapBefore

			revision := 0
			for b.Loop() {
				// Only the Pod "7" reads this Secret: by name, by index and by labels.
				revision++
				secretLabels := map[string]string{"all": "yes", "for": "7", "n": strconv.Itoa(revision)}
				server.Put(labeledSecret("7-a", "7", secretLabels))
				if err := <-results; err != nil {
					b.Fatal(err)
				}
			}

			b.ReportMetric(float64(heapGrowth)/float64(podCount), "heap-B/key")
		})
	}
}

// startPodController runs a controller with TrackReads until the benchmark ends. It returns when
// each Pod has been reconciled once. The channel delivers the result of each later reconcile.
func startPodController(b *testing.B, server *servertest.Server, podCount int) <-chan error {
	must := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	mgr := newManager(b, server, manager.Options{})
	must(mgr.GetFieldIndexer().IndexField(b.Context(), &corev1.Secret{}, "value", indexByValue))

	results := make(chan error, podCount)
	reconciler := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		results <- readSecretsOfPod(ctx, mgr.GetClient(), req.Name)
		return reconcile.Result{}, nil
	})
	must(builder.ControllerManagedBy(mgr).For(&corev1.Pod{}).TrackReads().Complete(reconciler))

	ended := make(chan error)
	go func() { ended <- mgr.Start(b.Context()) }()
	b.Cleanup(func() { must(<-ended) })

	for range podCount {
		must(<-results)
	}
	return results
}

// readSecretsOfPod makes three Gets, a List by labels and a List by index, all in one namespace.
func readSecretsOfPod(ctx context.Context, c client.Client, podName string) error {
	get := func(name string) error {
		return client.IgnoreNotFound(c.Get(ctx, key(name), &corev1.Secret{}))
	}
	list := func(selector client.ListOption) error {
		return c.List(ctx, &corev1.SecretList{}, client.InNamespace("ns"), selector)
	}
	return errors.Join(
		get(podName+"-a"), get(podName+"-b"), get("shared"),
		list(client.MatchingLabels{"all": "yes", "for": podName}),
		list(client.MatchingFields{"value": podName}))
}
