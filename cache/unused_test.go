// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

var stopAfterAnHour = cache.Options{StopUnusedInformersAfter: time.Hour}

// A lister cannot start a new informer, so it would return the same objects forever.
func TestInformerOfAListerIsNeverUnused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, stopAfterAnHour)
		indexer := r.informer(&corev1.ConfigMap{}).(toolscache.SharedIndexInformer).GetIndexer()

		time.Sleep(2 * time.Hour)
		r.server.Put(configMap("a", "new"))
		time.Sleep(maxBackoff)

		expect.Equal(t, "the lister's keys", indexer.ListKeys(), []string{"a/new"})
	})
}

// An informer gets the whole period, even if the read that started it did not wait for its list.
func TestInformerOutlastsAFirstReadThatTimedOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, stopAfterAnHour, configMap("a", "one"))
		r.server.Intercept(func(_ *servertest.Request, serve serveFunc) (*http.Response, error) {
			time.Sleep(2 * time.Second)
			return serve()
		})

		err := r.client.List(r.timeout(time.Second), &corev1.ConfigMapList{})
		expect.ErrorIs(t, "the first read", err, context.DeadlineExceeded)

		time.Sleep(59 * time.Minute)
		expect.Equal(t, "cached kinds within the hour", len(r.contents()), 1)

		time.Sleep(2 * time.Minute)
		expect.Equal(t, "cached kinds after the hour", len(r.contents()), 0)
	})
}
