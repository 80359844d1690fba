// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Callers share one discovery request, which continues when they give up. Otherwise callers with
// short timeouts would never get past a slow discovery.

// discoveryTimeout is the time limit of the shared request.
const discoveryTimeout = 70 * time.Second

// waitForDiscoveryToTimeOut lets a hanging discovery request end, and also the one that a running
// cache sends next. A synctest bubble must not leave their goroutines behind.
func waitForDiscoveryToTimeOut() { time.Sleep(2 * discoveryTimeout) }

// clusterWithDiscoveryDelay returns an unused cluster whose server delays each discovery request.
func clusterWithDiscoveryDelay(t *testing.T, delay time.Duration) cluster.Cluster {
	server := servertest.New()
	server.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if r.Resource != "" { // not a discovery request
			return serve()
		}
		select {
		case <-time.After(delay):
			return serve()
		case <-r.HTTP.Context().Done():
			return nil, r.HTTP.Context().Err()
		}
	})
	slow, err := cluster.New(server.Config(), func(o *cluster.Options) { o.Scheme = keeptest.NewScheme() })
	keeptest.Must(t, err)
	return slow
}

func startCluster(t *testing.T, c cluster.Cluster) {
	keeptest.RunUntilTestEnds(t, c.Start)
	synctest.Wait()
}

func listPodsWithin(t *testing.T, reader client.Reader, timeout time.Duration) error {
	return callWithTimeout(t, timeout, func(ctx context.Context) error {
		return reader.List(ctx, &corev1.PodList{})
	})
}

// The first attempt of a call times out, and the second benefits from the discovery that it began.
func TestLaterAttemptFindsTheDiscoveryDone(t *testing.T) {
	const timeout, delay = 2 * time.Second, 3 * time.Second
	newClient := func(t *testing.T) client.Client {
		c, err := client.New(clusterWithDiscoveryDelay(t, delay).GetConfig(), client.Options{Scheme: keeptest.NewScheme()})
		keeptest.Must(t, err)
		return c
	}
	setups := map[string]func(*testing.T) callsByName{
		"plain": func(t *testing.T) callsByName { return repeatableCalls(t, newClient(t)) },
		"namespaced": func(t *testing.T) callsByName {
			return repeatableCalls(t, client.NewNamespacedClient(newClient(t), "default"))
		},
		"cache before its start": func(t *testing.T) callsByName {
			return informerCalls(clusterWithDiscoveryDelay(t, delay).GetCache())
		},
	}
	for setup, callsOnNewCluster := range setups {
		for method := range callsOnNewCluster(t) {
			keeptest.RunInBubble(t, setup+"/"+method, func(t *testing.T) {
				call := callsOnNewCluster(t)[method]

				firstErr := callWithTimeout(t, timeout, call)
				time.Sleep(delay)
				secondErr := callWithTimeout(t, timeout, call)
				time.Sleep(delay)

				expect.ErrorIs(t, "first attempt", firstErr, context.DeadlineExceeded)
				if errors.Is(secondErr, context.DeadlineExceeded) {
					t.Errorf("second attempt: got %v, want anything but a timeout", secondErr)
				}
			})
		}
	}
}

// repeatableCalls returns the calls of the client and of keep that need discovery only once.
func repeatableCalls(t *testing.T, c client.Client) callsByName {
	calls := clientCalls(t, c)
	maps.Copy(calls, keepCalls(c))
	delete(calls, "Watch") // it would leave its watch open
	// The server lacks the kind Site, so each of these calls asks for it again.
	for _, name := range []string{"SaveStatus", "Finalizer", "FinalizerUsing"} {
		delete(calls, name)
	}
	return calls
}

func TestTimeoutOfOneCallerFailsNoOther(t *testing.T) {
	for _, cached := range []bool{true, false} {
		keeptest.RunInBubble(t, fmt.Sprintf("cached=%t", cached), func(t *testing.T) {
			slow := clusterWithDiscoveryDelay(t, 4*time.Second)
			startCluster(t, slow)
			reader := slow.GetAPIReader()
			if cached {
				reader = slow.GetCache()
			}

			// The caller that starts the discovery gives up before it ends.
			firstErr := make(chan error, 1)
			go func() { firstErr <- listPodsWithin(t, reader, 3*time.Second) }()
			synctest.Wait()
			secondErr := listPodsWithin(t, reader, time.Minute)

			expect.ErrorIs(t, "List with a long timeout", secondErr, nil)
			keeptest.WantError(t, <-firstErr, "deadline exceeded")
		})
	}
}

func TestCacheFinishesADiscoveryThatNoCallerWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := clusterWithDiscoveryDelay(t, 4*time.Second)
		startCluster(t, slow)
		keeptest.WantError(t, listPodsWithin(t, slow.GetCache(), time.Second), "deadline exceeded")

		time.Sleep(time.Minute)

		keeptest.Must(t, listPodsWithin(t, slow.GetCache(), time.Second))
	})
}

// Before a cache starts, a nil or cancelled context does not prevent adding an informer. Only the
// time limit of the discovery ends such a call.
func TestInformerIsAddedWithoutAUsableContext(t *testing.T) {
	for method := range informerCalls(nil) {
		keeptest.RunInBubble(t, method, func(t *testing.T) {
			var nilCtx context.Context
			cancelled, cancel := context.WithCancel(t.Context())
			cancel()
			addInformer := func(ctx context.Context, discoveryDelay time.Duration) error {
				calls := informerCalls(clusterWithDiscoveryDelay(t, discoveryDelay).GetCache())
				return calls[method](ctx)
			}

			expect.ErrorIs(t, "nil context", addInformer(nilCtx, 100*time.Millisecond), nil)
			expect.ErrorIs(t, "cancelled context", addInformer(cancelled, 100*time.Millisecond), nil)
			expect.ErrorIs(t, "cancelled context, slow server", addInformer(cancelled, 3*time.Second), nil)

			start := time.Now()
			if err := addInformer(cancelled, time.Hour); err == nil {
				t.Error("hanging server: got no error, want a timeout")
			}
			expect.Equal(t, "duration with a hanging server", time.Since(start), discoveryTimeout)
		})
	}
}

func TestCallsThatGiveUpOnDiscoveryDoNotPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer waitForDiscoveryToTimeOut()
		const calls, maxGoroutines = 500, 20 // ample for one shared request
		reader := clusterWithDiscoveryDelay(t, time.Hour).GetAPIReader()
		before := runtime.NumGoroutine()

		for range calls {
			keeptest.WantError(t, listPodsWithin(t, reader, time.Millisecond), "deadline exceeded")
		}
		synctest.Wait()

		if got := runtime.NumGoroutine() - before; got > maxGoroutines {
			t.Errorf("%d calls have left %d goroutines, want at most %d", calls, got, maxGoroutines)
		}
	})
}
