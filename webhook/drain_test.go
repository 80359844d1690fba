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

	"github.com/wherry-dev/wherry/internal/httpserver"
)

func TestClientsReconnectAfterTheStopSignal(t *testing.T) {
	for _, protocol := range []string{"http/1.1", "h2"} {
		t.Run(protocol, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, ca := devServer(t, func(c *tls.Config) { c.NextProtos = []string{protocol} })
				network := newMemoryNetwork()
				s.listen = network.listen
				s.Register("/x", say("x"))
				signal, send := context.WithCancel(t.Context())
				defer send()
				var running sync.WaitGroup
				t.Cleanup(running.Wait)
				running.Go(func() {
					if err := s.Start(httpserver.WithStopSignal(t.Context(), signal)); err != nil {
						t.Error(err)
					}
				})

				var connections atomic.Int32
				c := network.client(t, ca)
				defer c.CloseIdleConnections()
				transport := c.Transport.(*http.Transport)
				transport.DisableKeepAlives = false
				transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
					connections.Add(1)
					return network.dial(ctx, "", "")
				}
				call := func(want int32) {
					t.Helper()
					synctest.Wait()
					_, body := get(t, c, "/x")
					if body != "x" || connections.Load() != want {
						t.Errorf("got %q on connection %d, want x on connection %d", body, connections.Load(), want)
					}
				}
				call(1)
				call(1)
				send()
				call(1) // the server has not closed the idle connection
				call(2)
				call(3)
			})
		})
	}
}
