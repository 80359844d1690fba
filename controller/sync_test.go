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
)

// filteredPods returns a source of 60 pods in a real cache, which runs until the test ends.
func filteredPods(t *testing.T, filter func(client.Object) bool) source.SyncingSource {
	server := servertest.New()
	for i := range 60 {
		server.Put(pod(fmt.Sprint("p", i)))
	}
	c, err := cache.New(server.Config(), cache.Options{Mapper: server.Mapper()})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- c.Start(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return source.Kind[client.Object](c, &corev1.Pod{}, &handler.EnqueueRequestForObject{}, predicate.NewPredicateFuncs(filter))
}

func TestSlowPredicate(t *testing.T) {
	type users struct{ source.SyncingSource }
	for name, wrap := range map[string]func(source.SyncingSource) source.Source{
		"kind":    func(s source.SyncingSource) source.Source { return s },
		"until":   func(s source.SyncingSource) source.Source { return source.Until(context.Background(), s) },
		"wrapped": func(s source.SyncingSource) source.Source { return users{s} },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var n atomic.Int32
				var lines logLines
				c := unmanaged(t, "slow", counting(&n), func(o *Options) { o.CacheSyncTimeout, o.Logger = 15*time.Second, lines.logger(0) })
				if err := c.Watch(wrap(filteredPods(t, func(client.Object) bool { time.Sleep(400 * time.Millisecond); return true }))); err != nil {
					t.Fatal(err)
				}
				end := begin(t, c)
				time.Sleep(time.Minute) // virtual time
				if err := end(); err != nil || n.Load() != 60 || len(lines.with("predicates or handler are slow")) != 1 {
					t.Errorf("Start returned %v after %d reconciles, want 60 and one line about the delay in %q", err, n.Load(), lines.with(""))
				}
			})
		})
	}
}

func TestPredicateThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangsSince atomic.Pointer[time.Time]
		c := unmanaged(t, "hangs", counting(new(atomic.Int32)), func(o *Options) { o.CacheSyncTimeout = 15 * time.Second })
		err := c.Watch(filteredPods(t, func(obj client.Object) bool {
			if obj.GetName() == "p42" {
				hangsSince.Store(new(time.Now()))
				<-t.Context().Done()
			}
			select {
			case <-time.After(400 * time.Millisecond):
			case <-t.Context().Done():
			}
			return true
		}))
		if err != nil {
			t.Fatal(err)
		}
		err = c.Start(t.Context())
		if text := fmt.Sprint(err); !strings.Contains(text, "a predicate or the event handler has not returned for a/p42") || strings.Contains(text, "waiting for cache") {
			t.Fatalf("Start returned %v", err)
		}
		if took := time.Since(*hangsSince.Load()); took != 15*time.Second {
			t.Errorf("Start returned %s after the predicate was called, want CacheSyncTimeout", took)
		}
	})
}
