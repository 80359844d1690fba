// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/httpserver"
)

// After the stop signal, the server keeps serving, but closes each connection after a response. API
// servers then reconnect, and so move to other replicas before this one stops.
func TestClientsReconnectAfterTheStopSignal(t *testing.T) {
	for _, protocol := range []string{"http/1.1", "h2"} {
		t.Run(protocol, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, caBundle := devServer(t, func(c *tls.Config) { c.NextProtos = []string{protocol} })
				network := newMemoryNetwork()
				server.listen = network.listen
				server.Register("/ping", say("pong"))
				sendStopSignal := startWithStopSignal(t, server)

				client, dials := newKeepAliveClient(t, network, caBundle)
				defer client.CloseIdleConnections()
				ping := func() (connectionNumber int32) {
					synctest.Wait()
					_, body := get(t, client, "/ping")
					expect.Equal(t, "response", body, "pong")
					return dials.Load()
				}

				expect.Equal(t, "connection of request 1", ping(), 1)
				expect.Equal(t, "connection of request 2", ping(), 1)

				sendStopSignal()

				// The idle connection stays open for one more request.
				expect.Equal(t, "connection of request 3", ping(), 1)
				expect.Equal(t, "connection of request 4", ping(), 2)
				expect.Equal(t, "connection of request 5", ping(), 3)
			})
		})
	}
}

// startWithStopSignal runs server until the test ends. The result announces that it will stop soon.
func startWithStopSignal(t *testing.T, server *DefaultServer) (sendStopSignal func()) {
	signal, send := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		err := server.Start(httpserver.WithStopSignal(t.Context(), signal))
		expect.ErrorIs(t, "Start", err, nil)
	})
	return send
}

// newKeepAliveClient returns a client that reuses connections, and a count of those it has opened.
func newKeepAliveClient(t *testing.T, network *memoryNetwork, caBundle []byte) (*http.Client, *atomic.Int32) {
	var dials atomic.Int32
	client := network.client(t, caBundle)
	transport := client.Transport.(*http.Transport)
	transport.DisableKeepAlives = false
	transport.DialContext = func(ctx context.Context, protocol, address string) (net.Conn, error) {
		dials.Add(1)
		return network.dial(ctx, protocol, address)
	}
	return client, &dials
}
