// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
)

// BenchmarkGetAfterUpdate measures a cached Get after the client's own Update, which may have to wait for the event. 99 of 100
// reads should take less than a millisecond.
func BenchmarkGetAfterUpdate(b *testing.B) {
	cl, err := cluster.New(config, func(o *cluster.Options) { o.Scheme = scheme })
	if err != nil {
		b.Fatal(err)
	}
	ctx, cancel := context.WithCancel(b.Context())
	done := make(chan error, 1)
	go func() { done <- cl.Start(ctx) }()
	defer func() { cancel(); <-done }()
	cl.GetCache().WaitForCacheSync(ctx)
	c, m := cl.GetClient(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", GenerateName: "latency-"}}
	if err := c.Create(ctx, m); err != nil {
		b.Fatal(err)
	}
	var took []time.Duration
	for b.Loop() {
		m.Data = map[string]string{"n": fmt.Sprint(len(took))}
		if err := c.Update(ctx, m); err != nil {
			b.Fatal(err)
		}
		began := time.Now()
		if err := c.Get(ctx, client.ObjectKeyFromObject(m), m); err != nil || m.Data["n"] != fmt.Sprint(len(took)) {
			b.Fatal(err, m.Data)
		}
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	b.ReportMetric(float64(took[len(took)/2].Microseconds()), "p50-us")
	b.ReportMetric(float64(took[len(took)*99/100].Microseconds()), "p99-us")
}
