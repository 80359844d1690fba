// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/wherry-dev/wherry/client/servertest"
)

// withTimeouts runs a test with each way to give a client a timeout of five seconds.
func withTimeouts(t *testing.T, test func(t *testing.T, s *server, c WithWatch)) {
	const limit = 5 * time.Second
	for name, set := range map[string]struct{ config, httpClient time.Duration }{
		"config": {limit, -1}, "HTTP client": {time.Hour, limit}, "config beside an HTTP client": {limit, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newServer(t)
				config, options := s.config(), Options{}
				config.Timeout = set.config
				if set.httpClient >= 0 {
					options.HTTPClient = &http.Client{Transport: s, Timeout: set.httpClient}
				}
				c, err := NewWithWatch(config, options)
				if err != nil {
					t.Fatal(err)
				}
				test(t, s, c)
			})
		})
	}
}

func TestTimeoutSparesWatches(t *testing.T) {
	withTimeouts(t, func(t *testing.T, s *server, c WithWatch) {
		events, err := c.Watch(t.Context(), &corev1.PodList{}, InNamespace("a"))
		if err != nil {
			t.Fatal(err)
		}
		defer events.Stop()
		if query := s.lastRequest().query; query != "watch=true" {
			t.Errorf("the query is %q", query)
		}
		time.Sleep(time.Minute)
		s.Put(pod("p"))
		if event := <-events.ResultChan(); event.Type != watch.Added {
			t.Errorf("after a minute: %+v", event)
		}
	})
}

func TestTimeoutLimitsTheWaitForAResponse(t *testing.T) {
	withTimeouts(t, func(t *testing.T, s *server, c WithWatch) {
		s.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			if r.Resource == "" {
				return serve()
			}
			<-r.HTTP.Context().Done()
			return nil, r.HTTP.Context().Err()
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		for verb, call := range map[string]func() error{
			"list":  func() error { return c.List(ctx, &corev1.PodList{}) },
			"watch": func() error { _, err := c.Watch(ctx, &corev1.PodList{}); return err },
		} {
			start := time.Now()
			if err := call(); !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != 5*time.Second {
				t.Errorf("%s: %v after %v", verb, err, time.Since(start))
			}
		}
	})
}
