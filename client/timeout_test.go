// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

const clientTimeout = 5 * time.Second

// forEachTimeoutSetting runs test in virtual time, once for each way to configure clientTimeout.
func forEachTimeoutSetting(t *testing.T, test func(*testing.T, *server, WithWatch)) {
	settings := map[string]struct {
		configTimeout time.Duration
		httpClient    *http.Client
	}{
		"config only":                {configTimeout: clientTimeout},
		"HTTP client has no timeout": {configTimeout: clientTimeout, httpClient: &http.Client{}},
		"HTTP client overrides the config": {
			configTimeout: time.Hour,
			httpClient:    &http.Client{Timeout: clientTimeout},
		},
	}
	for name, setting := range settings {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServer(t)
				config := server.config()
				config.Timeout = setting.configTimeout
				if setting.httpClient != nil {
					setting.httpClient.Transport = server
				}
				c, err := NewWithWatch(config, Options{HTTPClient: setting.httpClient})
				noError(t, err)

				test(t, server, c)
			})
		})
	}
}

// An open watch outlives the timeout, and the server is not asked to end it either.
func TestTimeoutSparesWatches(t *testing.T) {
	forEachTimeoutSetting(t, func(t *testing.T, server *server, c WithWatch) {
		watcher, err := c.Watch(t.Context(), &corev1.PodList{}, InNamespace("a"))
		noError(t, err)
		defer watcher.Stop()
		expect.Equal(t, "query", server.lastRequest().query, "watch=true") // no timeout parameter

		time.Sleep(time.Minute)
		server.Put(pod("p"))

		event := <-watcher.ResultChan()
		expect.Equal(t, "event after a minute", event.Type, watch.Added)
	})
}

// If the server never responds, both a list and the opening of a watch end after the timeout.
func TestTimeoutLimitsTheWaitForAResponse(t *testing.T) {
	forEachTimeoutSetting(t, func(t *testing.T, server *server, c WithWatch) {
		server.Intercept(func(r *servertest.Request, serve serveFunc) (*http.Response, error) {
			if isDiscovery := r.Resource == ""; isDiscovery {
				return serve()
			}
			<-r.HTTP.Context().Done()
			return nil, r.HTTP.Context().Err()
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour) // in case the timeout is ignored
		defer cancel()

		start := time.Now()
		err := c.List(ctx, &corev1.PodList{})
		expect.ErrorIs(t, "List", err, context.DeadlineExceeded)
		expect.Equal(t, "duration of List", time.Since(start), clientTimeout)

		start = time.Now()
		_, err = c.Watch(ctx, &corev1.PodList{})
		expect.ErrorIs(t, "Watch", err, context.DeadlineExceeded)
		expect.Equal(t, "duration of Watch", time.Since(start), clientTimeout)
	})
}
