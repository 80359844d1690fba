// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/leaderelection"
)

// A fence is an HTTP transport that rejects writes once the process is no longer the leader.

// The fence covers every client that a program can get or build from the manager.
func TestEachClientOfAFormerLeaderIsFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		options := Options{LeaderElection: true, LeaderElectionID: "fenced", LeaderElectionNamespace: "ns"}
		options.Logger, _ = logTo()
		options.Metrics.BindAddress = "0"
		options.Client.HTTPClient = server.HTTPClient()
		mgr, err := New(server.Config(), options)
		must(t, err)

		fromConfig, err := client.New(mgr.GetConfig(), client.Options{})
		must(t, err)
		fromHTTPClient, err := client.New(server.Config(), client.Options{HTTPClient: mgr.GetHTTPClient()})
		must(t, err)
		clients := map[string]client.Client{
			"GetClient with the program's HTTPClient": mgr.GetClient(),
			"a client built from GetConfig":           fromConfig,
			"a client built from GetHTTPClient":       fromHTTPClient,
		}

		// The manager leads for a second, and then stops.
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		must(t, mgr.Start(ctx))

		for name, c := range clients {
			err := c.Delete(t.Context(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "web"}})

			expect.ErrorIs(t, "Delete through "+name, err, leaderelection.ErrTermOver)
			expect.Equal(t, "deletions that reached the server", server.Count("DELETE"), 0)
		}
	})
}

// withFence returns a copy of the client that wraps its transport. The original stays unchanged.
func TestFenceKeepsTheTransportOfTheClient(t *testing.T) {
	customTransport := servertest.New()
	tests := map[string]struct{ transport, wantWrapped http.RoundTripper }{
		"no transport":     {transport: nil, wantWrapped: http.DefaultTransport},
		"custom transport": {transport: customTransport, wantWrapped: customTransport},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			original := &http.Client{Transport: tc.transport, Timeout: time.Hour}

			fenced := withFence(original, &leaderelection.Fence{})

			wrapped := fenced.Transport.(utilnet.RoundTripperWrapper).WrappedRoundTripper()
			if wrapped != tc.wantWrapped {
				t.Errorf("the fence wraps a %T, want the %T", wrapped, tc.wantWrapped)
			}
			expect.Equal(t, "Timeout", fenced.Timeout, time.Hour)
			if original.Transport != tc.transport {
				t.Errorf("the original client now has a %T, want the %T", original.Transport, tc.transport)
			}
		})
	}
}
