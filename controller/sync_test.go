// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Filtering all Pods takes 24 seconds, which is longer than the timeout.
const (
	podCount         = 60
	filterTimePerPod = 400 * time.Millisecond
	shortSyncTimeout = 15 * time.Second
)

// filteredPodSource returns a source of the Pods a/p0 to a/p59, with filter as its predicate. It
// uses a real cache, which runs until the test ends.
func filteredPodSource(t *testing.T, filter func(client.Object) bool) source.SyncingSource {
	server := servertest.New()
	for i := range podCount {
		server.Put(pod(fmt.Sprint("p", i)))
	}

	podCache, err := cache.New(server.Config(), cache.Options{Mapper: server.Mapper()})
	must(t, err)
	result := make(chan error, 1)
	go func() { result <- podCache.Start(t.Context()) }()
	t.Cleanup(func() { expect.ErrorIs(t, "Start of the cache", <-result, nil) })

	return source.Kind[client.Object](podCache, &corev1.Pod{},
		&handler.EnqueueRequestForObject{}, predicate.NewPredicateFuncs(filter))
}

// As long as a slow predicate makes progress, Start waits beyond CacheSyncTimeout and logs why.
func TestSlowPredicate(t *testing.T) {
	slowFilter := func(client.Object) bool {
		time.Sleep(filterTimePerPod)
		return true
	}
	type customSource struct{ source.SyncingSource }
	wrappers := map[string]func(source.SyncingSource) source.Source{
		"kind":    func(s source.SyncingSource) source.Source { return s },
		"until":   func(s source.SyncingSource) source.Source { return source.Until(context.Background(), s) },
		"wrapped": func(s source.SyncingSource) source.Source { return customSource{s} },
	}
	for name, wrap := range wrappers {
		runInVirtualTime(t, name, func(t *testing.T) {
			var reconciles atomic.Int32
			var logs logLines
			c := unmanaged(t, "slow", counting(&reconciles), func(o *Options) {
				o.CacheSyncTimeout = shortSyncTimeout
				o.Logger = logs.logger(0)
			})
			must(t, c.Watch(wrap(filteredPodSource(t, slowFilter))))

			stop := begin(t, c)
			time.Sleep(time.Minute)
			startErr := stop()

			expect.ErrorIs(t, "Start", startErr, nil)
			expect.Equal(t, "reconciles", reconciles.Load(), podCount)
			expectLoggedOnce(t, &logs, "predicates or handler are slow")
		})
	}
}

// Start fails once a predicate has been stuck for CacheSyncTimeout. The error names the object, and
// does not blame the cache.
func TestPredicateThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangingSince atomic.Pointer[time.Time]
		hangAtOnePod := func(obj client.Object) bool {
			if obj.GetName() == "p42" {
				hangingSince.Store(new(time.Now()))
				<-t.Context().Done()
			}
			select {
			case <-time.After(filterTimePerPod):
			case <-t.Context().Done():
			}
			return true
		}
		c := unmanaged(t, "hangs", nop, func(o *Options) { o.CacheSyncTimeout = shortSyncTimeout })
		must(t, c.Watch(filteredPodSource(t, hangAtOnePod)))

		err := c.Start(t.Context())

		const want = "a predicate or the event handler has not returned for a/p42"
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Fatalf("Start returned %v, want an error that contains %q", err, want)
		}
		if strings.Contains(err.Error(), "waiting for cache") {
			t.Errorf("Start returned %v, want an error that does not blame the cache", err)
		}
		expect.Equal(t, "time from the hang to the error", time.Since(*hangingSince.Load()), shortSyncTimeout)
	})
}
