// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/internal/expect"
)

// BenchmarkCachedRead measures the whole way through the client and the cache.
func BenchmarkCachedRead(b *testing.B) {
	server, ctx := servertest.New(), b.Context()
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "web"}}
	server.Put(pod)
	c, err := cluster.New(server.Config())
	if err != nil {
		b.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- c.Start(ctx) }()
	b.Cleanup(func() { expect.ErrorIs(b, "Start", <-ended, nil) })
	c.GetCache().WaitForCacheSync(ctx)

	for name, read := range map[string]func() error{
		"Get":  func() error { return c.GetClient().Get(ctx, client.ObjectKeyFromObject(pod), pod) },
		"List": func() error { return c.GetClient().List(ctx, &corev1.PodList{}) },
	} {
		expect.ErrorIs(b, "the first read", read(), nil)
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if err := read(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
