// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/internal/expect"
)

// stopHookCache is a cache that calls onStop when its context ends.
type stopHookCache struct {
	cache.Cache
	onStop func() error
}

func (c *stopHookCache) Start(ctx context.Context) error {
	<-ctx.Done()
	return c.onStop()
}

// newSlowServer returns a server that delays each request, and a counter of the requests that were
// not cancelled meanwhile.
func newSlowServer(delay time.Duration) (*servertest.Server, *atomic.Int32) {
	var completed atomic.Int32
	server := servertest.New()
	server.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		time.Sleep(delay)
		if r.HTTP.Context().Err() == nil {
			completed.Add(1)
		}
		return serve()
	})
	return server, &completed
}

// gadget is a type that only the test's scheme knows.
type gadget struct{ corev1.ConfigMap }

// Event handlers may record events while the cache shuts down. Start must send them before it
// returns the cache's error. The recorders use the cluster's HTTP client, scheme and logger.
func TestStartSendsTheEventsOfAStoppingCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		server, completedRequests := newSlowServer(time.Second)
		unrelatedConfig := servertest.New().Config() // so that only the HTTP client leads to server
		hookCache := &stopHookCache{}
		c, err := cluster.New(unrelatedConfig, withServer(server), func(o *cluster.Options) {
			o.Logger = loggerWritingTo(&log)
			o.Scheme = runtime.NewScheme()
			o.Scheme.AddKnownTypes(schema.GroupVersion{Group: "example.com", Version: "v1"}, &gadget{})
			o.NewCache = func(*rest.Config, cache.Options) (cache.Cache, error) { return hookCache, nil }
		})
		noError(t, err)

		cacheErr := errors.New("the cache failed")
		hookCache.onStop = func() error {
			time.Sleep(time.Second) // gives the recorders time to stop too early
			recorder := c.GetEventRecorder("web")
			recorder.Eventf(&gadget{}, nil, corev1.EventTypeNormal, "Stopped", "Stop", "is sent")
			recorder.Eventf(&gadget{}, nil, "InvalidType", "Stopped", "Stop", "is only logged")
			return cacheErr
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()

		err = c.Start(ctx)

		expect.ErrorIs(t, "Start", err, cacheErr)
		expect.Equal(t, "events sent", completedRequests.Load(), 1)
		expect.Contains(t, "log", log.String(), `events "msg"="Dropped an invalid event"`)
	})
}
