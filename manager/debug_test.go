// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"encoding/json"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/manager/leaderelection"
	"github.com/wherry-dev/wherry/manager/leaderelection/fake"
)

// The page lists the cached kinds even if the program's NewCache wraps the cache in its own type.
func TestDebugPageShowsAWrappedCache(t *testing.T) {
	type wrapper struct{ cache.Cache }
	server := newTestServer(0)
	options := server.options()
	options.NewCache = func(config *rest.Config, opts cache.Options) (cache.Cache, error) {
		inner, err := cache.New(config, opts)
		return wrapper{inner}, err
	}
	mgr := server.newManager(t, options)
	_, err := mgr.GetCache().GetInformer(t.Context(), &corev1.ConfigMap{})
	must(t, err)

	var shownKinds []string
	for _, contents := range mgr.(*controllerManager).describe().Cache {
		shownKinds = append(shownKinds, contents.Kind)
	}

	expect.Equal(t, "kinds on the page", shownKinds, []string{"ConfigMap"})
}

// The port that make run prefers never makes New fail, and never replaces one that the user chose.
func TestDebugPagePrefersThePortOfMakeRun(t *testing.T) {
	tests := map[string]struct{ variable, address, taken, want string }{
		"free port":        {variable: "6061", address: "127.0.0.1:0", want: "127.0.0.1:6061"},
		"taken port":       {variable: "6061", address: "127.0.0.1:0", taken: "127.0.0.1:6061", want: "127.0.0.1:0"},
		"the user's port":  {variable: "6061", address: "127.0.0.1:6060", want: "127.0.0.1:6060"},
		"without make run": {address: "127.0.0.1:0", want: "127.0.0.1:0"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Setenv("WHERRY_DEBUG_PORT", tc.variable)
			server := newTestServer(0)
			options := server.options()
			options.HealthProbeBindAddress, options.PprofBindAddress = ":0", tc.address
			var opened []string
			options.listen = func(address string) (net.Listener, error) {
				if address == tc.taken {
					return nil, errors.New("address already in use")
				}
				opened = append(opened, address)
				return newMemListener(), nil
			}

			server.newManager(t, options)

			expect.Equal(t, "addresses of the probes and the page", opened, []string{":0", tc.want})
		})
	}
}

// The page, which the pprof server serves, follows a change of the leader.
func TestDebugPageShowsTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// Another process holds the lease for 15 s, and does not renew it.
		leaseStore := &fake.Board{}
		leaseStore.Put(&leaderelection.Record{HolderIdentity: "other", LeaseDurationSeconds: 15})
		server, listener := newTestServer(0), newMemListener()
		logger, logOutput := logTo()
		options := server.electionOptions()
		options.Logger = logger
		options.LeaderElectionResourceLockInterface = leaseStore.Lock("me")
		options.PprofBindAddress = ":1" // never opened, because the listener is in memory
		options.listen = listener.listen
		stop := start(t, server.newManager(t, options))

		shownLeader := func() *debugpage.Leader {
			_, body := listener.get(t, debugpage.Path+"?format=json")
			var overview debugpage.Overview
			expect.ErrorIs(t, "decoding the page", json.Unmarshal([]byte(body), &overview), nil)
			return overview.Leader
		}

		time.Sleep(10 * time.Second)
		expect.Equal(t, "leader after 10 s", shownLeader(), &debugpage.Leader{Identity: "other"})

		time.Sleep(10 * time.Second)
		expect.Equal(t, "leader after 20 s", shownLeader(), &debugpage.Leader{Identity: "me", Self: true})

		must(t, stop())
		contains(t, logOutput(), "http://memory/debug/controllers/", "Became the leader")
	})
}

// A leader that has stood down because it cannot reach the lease does not know who leads.
func TestDebugPageOfAFormerLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lock := new(fake.Board).Lock("me")
		server := newTestServer(0)
		options := server.electionOptions()
		options.LeaderElectionResourceLockInterface = lock
		options.LeaderElectionStandDown = true
		mgr := server.newManager(t, options).(*controllerManager)
		stop := start(t, mgr)
		<-mgr.Elected()

		lock.Fail(errors.New("partition"))
		time.Sleep(time.Minute)
		unknown := &debugpage.Leader{Error: "read lease " + lock.Describe() + ": partition"}
		expect.Equal(t, "leader during the partition", mgr.describe().Leader, unknown)

		lock.Fail(nil)
		time.Sleep(time.Minute)
		expect.Equal(t, "leader afterwards", mgr.describe().Leader, &debugpage.Leader{Identity: "me", Self: true})

		must(t, stop())
	})
}
