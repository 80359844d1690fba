// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/manager/healthz"
)

// maxPing is how long StallCheck waits for the API server. It must stay below the kubelet's default
// probe timeout of one second.
const maxPing = 500 * time.Millisecond

// StallCheck returns a liveness check that lets Kubernetes restart an operator that is stuck. The
// check fails when a reconcile has been running, or a cache has been lagging, for longer than
// limit. It covers the controllers, clusters and caches that were added to m or to its shards, and
// logs which one has stalled.
//
// In these situations, the check passes even though the operator may be making no progress:
//
//   - The API server is down, so a restart would not help. To detect this, every check requests the
//     /readyz endpoint of m's API server once a stall has lasted for half the limit. If the server
//     is not ready or takes more than half a second to respond, the check passes for another period
//     of limit.
//   - The manager's Start is still waiting for the cache of an indexed kind. To mark the pod as not
//     ready in the meantime, add a [CacheSyncedCheck] for the kind.
func StallCheck(m Manager, limit time.Duration) healthz.Checker {
	staller, found := embedded.Find[extension.Staller](m)

	// Stalls are tolerated until this time, because the API server was recently down.
	var excusedUntil atomic.Pointer[time.Time]
	excusedUntil.Store(&time.Time{})

	check := func(ctx context.Context) error {
		switch {
		case limit <= 0:
			return fmt.Errorf("invalid StallCheck limit %s: it must exceed the duration of the longest reconcile", limit)
		case !found:
			return fmt.Errorf("StallCheck does not support %T: pass the manager that New returned", m)
		case staller.Stalled(limit/2) == nil:
			// Nothing is close to the limit, so there is no need to ask the server.
		case !serverIsUp(ctx, m):
			excusedUntil.Store(new(time.Now().Add(limit)))
		case time.Now().After(*excusedUntil.Load()):
			return staller.Stalled(limit)
		}
		return nil
	}

	return func(req *http.Request) error {
		err := check(req.Context())
		if err != nil {
			// Log the reason, because the probe's response omits it and only the log survives the restart.
			m.GetLogger().Error(err, "Stall check failed")
		}
		return err
	}
}

// serverIsUp reports whether the API server responds to /readyz with a status below 500, other than
// 429. A rejection such as 403 counts as up, because a cluster may deny access to /readyz.
func serverIsUp(ctx context.Context, m Manager) bool {
	ctx, cancel := context.WithTimeout(ctx, maxPing)
	defer cancel()

	server, _, err := rest.DefaultServerUrlFor(m.GetConfig())
	if err != nil {
		return false
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, server.JoinPath("readyz").String(), nil)
	if err != nil {
		return false
	}

	resp, err := m.GetHTTPClient().Do(req)
	if err != nil {
		return false
	}
	_ = resp.Body.Close()
	return resp.StatusCode < http.StatusInternalServerError && resp.StatusCode != http.StatusTooManyRequests
}

var _ extension.Staller = (*controllerManager)(nil)

// Stalled implements extension.Staller.
func (m *controllerManager) Stalled(limit time.Duration) error {
	var errs []error
	for _, g := range m.lifecycle.groups {
		for _, r := range g.currentMembers() {
			s, found := embedded.Find[extension.Staller](r.Runnable)
			if cluster, ok := r.Runnable.(cacheProvider); ok && !found {
				s, found = embedded.Find[extension.Staller](cluster.GetCache())
			}

			// A runnable may embed its manager, which would make this method recurse forever.
			if found && s != extension.Staller(m) {
				errs = append(errs, s.Stalled(limit))
			}
		}
	}
	return errors.Join(errs...)
}
