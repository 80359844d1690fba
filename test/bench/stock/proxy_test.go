// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package stock_test

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"
	"time"
)

// outageDuration is how long tests keep a proxy down. The outage ends between a reflector's second
// attempt (after at most 1.6 s) and its third (after at least 2.4 s), whatever its jitter.
const outageDuration = 2 * time.Second

// proxy is a round-robin TCP load balancer in front of API servers. Tests cause an outage with
// down, and end it with up. The address stays the same.
type proxy struct {
	t       *testing.T
	address string
	// down cuts all connections and refuses new ones.
	down func()
}

// startProxy runs a proxy for these server addresses on a free port, until the test ends.
func startProxy(t *testing.T, servers ...string) *proxy {
	p := &proxy{t: t, address: "127.0.0.1:0"}
	p.up(servers...)
	t.Cleanup(func() { p.down() })
	return p
}

// up starts to accept connections, and forwards them to the servers in turn.
func (p *proxy) up(servers ...string) {
	// Retry, because an outgoing connection may have taken the port while the proxy was down.
	var listener net.Listener
	eventually(p.t, func() (err error) {
		listener, err = net.Listen("tcp", p.address)
		return err
	})
	p.address = listener.Addr().String()

	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	p.down = func() {
		_ = listener.Close()
		cancel()
		running.Wait()
	}

	running.Go(func() {
		for i := 0; ; i++ {
			clientConn, err := listener.Accept()
			if err != nil {
				return // down has closed the listener
			}
			running.Go(func() { forward(ctx, clientConn, servers[i%len(servers)]) })
		}
	})
}

// forward copies data in both directions until either side closes its connection or ctx ends.
func forward(ctx context.Context, clientConn net.Conn, serverAddress string) {
	serverConn, err := net.Dial("tcp", serverAddress)
	if err != nil {
		_ = clientConn.Close()
		return
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	copyThenCancel := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		cancel()
	}
	var copying sync.WaitGroup
	copying.Go(func() { copyThenCancel(serverConn, clientConn) })
	copying.Go(func() { copyThenCancel(clientConn, serverConn) })

	<-ctx.Done()
	_ = clientConn.Close()
	_ = serverConn.Close()
	copying.Wait()
}
