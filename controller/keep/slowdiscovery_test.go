// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"maps"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/client"
)

const discoveryLimit = 70 * time.Second

// outlastDiscovery waits until a discovery request that hangs has reached its time limit, and so
// has the one that a running cache sends next.
func outlastDiscovery() { time.Sleep(2 * discoveryLimit) }

func TestLaterAttemptFindsTheDiscoveryDone(t *testing.T) {
	callsOf := func(setup string) timedCalls {
		remote := newSlowCluster(t, 3*time.Second)
		if setup == "cache before its start" {
			return callsOfCache(remote.GetCache())
		}
		c, err := client.New(remote.GetConfig(), client.Options{Scheme: newScheme()})
		must(t, err)
		if setup == "namespaced" {
			c = client.NewNamespacedClient(c, "default")
		}
		calls := callsOfClient(t, c)
		maps.Copy(calls, callsOfKeep(c))
		delete(calls, "Watch") // it does not stop a watch that it gets
		// The server lacks the kind Site, so each of these calls asks for it again.
		for _, name := range []string{"SaveStatus", "Finalizer", "FinalizerUsing"} {
			delete(calls, name)
		}
		return calls
	}
	for _, setup := range []string{"plain", "namespaced", "cache before its start"} {
		for name := range callsOf(setup) {
			t.Run(setup+"/"+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					call := callsOf(setup)[name]
					for attempt, wantTimeout := range []bool{true, false} {
						ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
						err := call(ctx)
						cancel()
						if errors.Is(err, context.DeadlineExceeded) != wantTimeout {
							t.Errorf("attempt %d: got %v, want a timeout: %v", attempt+1, err, wantTimeout)
						}
						time.Sleep(3 * time.Second)
					}
				})
			})
		}
	}
}

func TestCancelledContextAddsAnInformerDespiteSlowDiscovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		for name := range callsOfCache(nil) {
			if err := callsOfCache(newSlowCluster(t, 3*time.Second).GetCache())[name](cancelled); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

func TestCallsThatGiveUpOnDiscoveryDoNotPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer outlastDiscovery()
		reader, before := newSlowCluster(t, time.Hour).GetAPIReader(), runtime.NumGoroutine()
		for range 500 {
			wantError(t, listWithin(t, reader, time.Millisecond), "deadline exceeded")
		}
		synctest.Wait()
		if left := runtime.NumGoroutine() - before; left > 20 {
			t.Errorf("500 calls have left %d goroutines, want only those of one request", left)
		}
	})
}
