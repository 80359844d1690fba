// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
)

// startWithTimeout returns a rig whose config has a Timeout of five seconds. Only its cache is set.
func startWithTimeout(t *testing.T, server *servertest.Server) *rig {
	r, config := &rig{T: t, server: server}, server.Config()
	config.Timeout = 5 * time.Second
	var err error
	r.cache, err = cache.New(config, cache.Options{Mapper: server.Mapper()})
	r.must(err)
	r.start()
	return r
}

func TestTimeoutSparesWatches(t *testing.T) {
	within(t, func(t *testing.T) {
		r := startWithTimeout(t, servertest.New())
		var h eventLog
		r.handle(r.informer(cm("", "")), h.handler())
		time.Sleep(4 * time.Minute) // virtual time
		r.server.Put(configMap("a", "one"))
		r.want(h.take(), "[add one]")
		r.want(r.server.Requests(), "[WATCH configmaps]")
	})
}

func TestTimeoutLimitsRequestsWithoutAnAnswer(t *testing.T) {
	for _, verb := range []string{servertest.List, servertest.Watch} {
		within(t, func(t *testing.T) {
			server, hung := servertest.New(), new(atomic.Bool)
			server.RefuseInitialEvents()
			server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
				if req.Verb == verb && !strings.Contains(req.Query.Encode(), "sendInitialEvents") && !hung.Swap(true) {
					<-req.HTTP.Context().Done()
					return nil, req.HTTP.Context().Err()
				}
				return serve()
			})
			r := startWithTimeout(t, server)
			var h eventLog
			r.handle(r.informer(cm("", ""), cache.BlockUntilSynced(false)), h.handler())
			time.Sleep(20 * time.Second) // virtual time
			server.Put(configMap("a", "one"))
			r.want(h.take(), "[add one]")
			r.wantError("NotFound", apierrors.IsNotFound, r.cache.Get(t.Context(), key("a", "two"), &corev1.ConfigMap{}))
		})
	}
}
