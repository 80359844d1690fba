// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package leaderelection_test

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/flowcontrol"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/leaderelection"
)

// newLeaseLock returns a lock with two labels. A renewDeadline of 0 means the default.
func newLeaseLock(t *testing.T, config *rest.Config, renewDeadline time.Duration) leaderelection.Lock {
	t.Helper()
	lock, err := leaderelection.NewResourceLock(config, nil, leaderelection.Options{
		LeaderElection:          true,
		LeaderElectionID:        leaseName,
		LeaderElectionNamespace: leaseNamespace,
		RenewDeadline:           renewDeadline,
		LeaderLabels:            map[string]string{"app": "op", "team": "db"},
	})
	if err != nil {
		t.Fatal(err)
	}
	return lock
}

// storedLease returns the lock's Lease from the server. Its spec is empty if it does not exist.
func storedLease(server *servertest.Server) *coordinationv1.Lease {
	return stored(server, leaseNamespace, leaseName)
}

// A renewal that had to wait for the program's rate limit could cost the lease.
func TestLeaseRequestsWaitForNoRateLimit(t *testing.T) {
	rateLimits := map[string]func(*rest.Config){
		"RateLimiter":         func(c *rest.Config) { c.RateLimiter = flowcontrol.NewTokenBucketRateLimiter(1, 1) },
		"QPS":                 func(c *rest.Config) { c.QPS, c.Burst = 1, 1 },
		"client-go's default": func(c *rest.Config) { c.QPS = 0 },
	}
	for name, setRateLimit := range rateLimits {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := servertest.New().Config()
				setRateLimit(config)
				began := time.Now()
				lock := newLeaseLock(t, config, 0)

				expect.ErrorIs(t, "Create", lock.Create(t.Context(), leaderelection.Record{}), nil)
				for range 2 * rest.DefaultBurst {
					expect.ErrorIs(t, "Update", lock.Update(t.Context(), leaderelection.Record{}), nil)
				}

				expect.Equal(t, "time waited", time.Since(began), 0)
			})
		})
	}
}

// The timeout depends only on RenewDeadline, whether the rest.Config has a shorter or a longer one.
func TestLeaseRequestsHaveTheirOwnTimeout(t *testing.T) {
	neverRespond := func(r *servertest.Request, _ func() (*http.Response, error)) (*http.Response, error) {
		<-r.HTTP.Context().Done()
		return nil, r.HTTP.Context().Err()
	}
	tests := map[string]struct{ renewDeadline, wantTimeout time.Duration }{
		"half of RenewDeadline": {renewDeadline: time.Minute, wantTimeout: 30 * time.Second},
		"half of the default":   {renewDeadline: 0, wantTimeout: 5 * time.Second},
		"at least a second":     {renewDeadline: time.Second, wantTimeout: time.Second},
	}
	for name, tc := range tests {
		for _, configTimeout := range []time.Duration{time.Millisecond, time.Hour} {
			t.Run(fmt.Sprintf("%s instead of %s", name, configTimeout), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					server := servertest.New()
					server.Intercept(neverRespond)
					config := server.Config()
					config.Timeout = configTimeout
					began := time.Now()

					_, err := newLeaseLock(t, config, tc.renewDeadline).Get(t.Context())

					expect.Equal(t, "Get fails", err != nil, true)
					expect.Equal(t, "time until Get returned", time.Since(began), tc.wantTimeout)
					expect.Equal(t, "Timeout in the caller's config", config.Timeout, configTimeout)
				})
			})
		}
	}
}

func TestExistingLeaseGetsTheLabels(t *testing.T) {
	server := servertest.New()
	server.Put(&coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: leaseNamespace, Name: leaseName}})
	lock := newLeaseLock(t, server.Config(), time.Hour)
	if _, err := lock.Get(t.Context()); err != nil {
		t.Fatal(err)
	}

	err := lock.Update(t.Context(), leaderelection.Record{})

	expect.ErrorIs(t, "Update", err, nil)
	expect.Equal(t, "labels", storedLease(server).Labels, map[string]string{"app": "op", "team": "db"})
}

// In each case, something happens between the read and the write of Release.
func TestReleaseBesideAnotherWriter(t *testing.T) {
	run := func(name string, test func(*testing.T, *servertest.Server)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, servertest.New()) })
		})
	}

	run("an edited lease is still released", func(t *testing.T, server *servertest.Server) {
		leader, _ := newLeader(t, server)
		beforeFirstUpdate(server, func() error {
			server.Put(storedLease(server)) // changes the resourceVersion
			return nil
		})

		expect.ErrorIs(t, "Release", leader.Release(t.Context()), nil)
		expect.Equal(t, "holder", storedLease(server).Spec.HolderIdentity, new(""))
	})

	run("a new holder keeps the lease", func(t *testing.T, server *servertest.Server) {
		leader, _ := newLeader(t, server)
		beforeFirstUpdate(server, func() error {
			lease := storedLease(server)
			lease.Spec.HolderIdentity = new("other")
			server.Put(lease)
			return nil
		})

		expect.ErrorIs(t, "Release", leader.Release(t.Context()), nil)
		expect.Equal(t, "holder", storedLease(server).Spec.HolderIdentity, new("other"))
	})

	run("a deleted lease is not recreated", func(t *testing.T, server *servertest.Server) {
		leader, _ := newLeader(t, server)
		beforeFirstUpdate(server, func() error {
			server.Remove("leases", leaseNamespace, leaseName)
			return nil
		})

		expect.ErrorIs(t, "Release", leader.Release(t.Context()), nil)
		expect.Equal(t, "holder", storedLease(server).Spec.HolderIdentity, nil)
	})

	run("a server error is returned", func(t *testing.T, server *servertest.Server) {
		leader, identity := newLeader(t, server)
		beforeFirstUpdate(server, func() error { return apierrors.NewServiceUnavailable("down") })

		expect.Contains(t, "error of Release", fmt.Sprint(leader.Release(t.Context())), "down")
		expect.Equal(t, "holder", storedLease(server).Spec.HolderIdentity, &identity)
	})
}

// newLeader returns an Elector whose identity is stored as the holder of the lease.
func newLeader(t *testing.T, server *servertest.Server) (leader *leaderelection.Elector, identity string) {
	t.Helper()
	lock := newLeaseLock(t, server.Config(), 0)
	leader, err := leaderelection.NewElector(lock, defaultTiming, logr.Discard())
	if err != nil {
		t.Fatal(err)
	}
	if err := lock.Create(t.Context(), leaderelection.Record{HolderIdentity: lock.Identity()}); err != nil {
		t.Fatal(err)
	}
	return leader, lock.Identity()
}

// beforeFirstUpdate calls hook before the server handles its first PUT. An error fails the request.
func beforeFirstUpdate(server *servertest.Server, hook func() error) {
	server.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if r.Verb == http.MethodPut && server.Count(http.MethodPut) == 1 {
			if err := hook(); err != nil {
				return nil, err
			}
		}
		return serve()
	})
}
