// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/reads"
	"github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// BenchmarkUnchangedChildren measures a reconcile that finds nothing to do, in two stages and with a mix of rules. The cost is linear
// if the figures for one child are the same for both sizes.
func BenchmarkUnchangedChildren(b *testing.B) {
	for _, size := range []int{100, 1000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "bench-"}}
			harness.Must(b, live.Create(b.Context(), ns))
			site := &Site{ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: "a"}}
			harness.Must(b, live.Create(b.Context(), site))
			c, set := cachedClient(b, ns.Name), setOf(&corev1.ConfigMapList{})
			ctx := reads.WithWatcher(b.Context(), allKinds{})
			rules := []keep.Rule{"", keep.Retain, keep.Once, keep.Replace, keep.Initial("data.text")}
			apply := func() {
				all := make([]client.Object, size)
				for i := range all {
					page := &corev1.ConfigMap{Data: map[string]string{"text": "hello"}}
					page.ObjectMeta = metav1.ObjectMeta{Namespace: ns.Name, Name: fmt.Sprint("page-", i)}
					all[i] = keep.With(page, rules[i%len(rules)])
				}
				harness.Must(b, set.ApplyStages(ctx, c, site, all[:size/2], all[size/2:]))
			}
			apply() // creates them
			apply() // lets the client learn that nothing changes
			b.ReportAllocs()
			for b.Loop() {
				apply()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*size), "ns/child")
		})
	}
}

// cachedClient returns the client of a manager that runs until the benchmark ends.
func cachedClient(b *testing.B, namespace string) client.Client {
	options := ctrl.Options{Scheme: scheme, Metrics: server.Options{BindAddress: "0"}}
	options.Cache.DefaultNamespaces = map[string]cache.Config{namespace: {}}
	mgr, err := ctrl.NewManager(cfg, options)
	harness.Must(b, err)
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	b.Cleanup(func() {
		stop()
		harness.Must(b, <-ended)
	})
	mgr.GetCache().WaitForCacheSync(ctx)
	return mgr.GetClient()
}
