// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A cache for a tenant must not read with the permissions of the operator's HTTP client.
func TestCacheImpersonatesWithAnHTTPClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		config := server.Config()
		config.Impersonate.UserName = "tenant"
		c, err := cache.New(config, cache.Options{HTTPClient: server.HTTPClient(), Mapper: server.Mapper()})
		expect.ErrorIs(t, "New", err, nil)
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- c.Start(ctx) }()
		synctest.Wait()

		expect.ErrorIs(t, "List", c.List(ctx, &corev1.ConfigMapList{}), nil)

		expect.Equal(t, "user", server.Requests()[0].HTTP.Header.Get("Impersonate-User"), "tenant")
		stop()
		expect.ErrorIs(t, "Start", <-ended, nil)
	})
}
