// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"
	"errors"
	"fmt"
	goruntime "runtime"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
)

// runKeys reconciles Pods until the benchmark ends. It returns after the first run of each; the channel reports later ones.
func runKeys(b *testing.B, server *servertest.Server, keys int, read func(context.Context, client.Client, string) error) <-chan error {
	check := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	var options manager.Options
	options.Scheme, options.Metrics.BindAddress, options.Controller.SkipNameValidation = runtime.NewScheme(), "0", new(true)
	check(corev1.AddToScheme(options.Scheme))
	mgr, err := manager.New(server.Config(), options)
	check(err)
	check(mgr.GetFieldIndexer().IndexField(b.Context(), &corev1.Secret{}, "value", indexValue))
	ran, ended := make(chan error, keys), make(chan error)
	pods := builder.ControllerManagedBy(mgr).For(&corev1.Pod{}).TrackReads()
	check(pods.Complete(reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		ran <- read(ctx, mgr.GetClient(), req.Name)
		return reconcile.Result{}, nil
	})))
	go func() { ended <- mgr.Start(b.Context()) }()
	b.Cleanup(func() { check(<-ended) })
	for range keys {
		check(<-ran)
	}
	return ran
}

func serverWithPods(n int) *servertest.Server {
	server := servertest.New(secrets)
	for i := range n {
		server.Put(pod(fmt.Sprint(i)))
	}
	return server
}

func heap() float64 {
	var stats goruntime.MemStats
	goruntime.GC()
	goruntime.GC() // the first leaves what pools and weak pointers hold
	goruntime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// fiveReads makes three Gets, a List by labels and a List by index, all in one namespace.
func fiveReads(ctx context.Context, c client.Client, name string) error {
	get := func(name string) error { return client.IgnoreNotFound(c.Get(ctx, key(name), &corev1.Secret{})) }
	return errors.Join(get(name+"-a"), get(name+"-b"), get("shared"),
		c.List(ctx, &corev1.SecretList{}, client.InNamespace("ns"), client.MatchingLabels{"all": "yes", "for": name}),
		c.List(ctx, &corev1.SecretList{}, client.InNamespace("ns"), client.MatchingFields{"value": name}))
}

// BenchmarkEvent measures the time from a change on the server to the end of the one reconcile that it causes.
func BenchmarkEvent(b *testing.B) {
	for _, keys := range []int{1000, 10000} {
		b.Run(fmt.Sprint(keys, " keys"), func(b *testing.B) {
			server := serverWithPods(keys)
			before := heap()
			ran := runKeys(b, server, keys, fiveReads)
			used, n := heap()-before, 0
			for b.Loop() {
				n++
				server.Put(secret("7-a", "7", "all", "yes", "for", "7", "n", fmt.Sprint(n)))
				if err := <-ran; err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(used/float64(keys), "heap-B/key")
		})
	}
}
