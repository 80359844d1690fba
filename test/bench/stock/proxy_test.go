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

// outage ends between a reflector's second attempt (after at most 1.6 s) and its third (after at least 2.4 s), whatever its jitter.
const outage = 2 * time.Second

// proxy is a load balancer that hands TCP connections to its servers in turn.
type proxy struct {
	t       *testing.T
	address string
	// down cuts all connections and refuses new ones.
	down func()
}

func newProxy(t *testing.T, servers ...string) *proxy {
	p := &proxy{t: t, address: "127.0.0.1:0"}
	p.up(servers...)
	t.Cleanup(func() { p.down() })
	return p
}

// up accepts connections for these servers.
func (p *proxy) up(servers ...string) {
	var listener net.Listener
	eventually(p.t, func() (err error) { // an outgoing connection may have the port for a moment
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
			client, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { forward(ctx, client, servers[i%len(servers)]) })
		}
	})
}

// forward connects a client with a server until one of them or ctx ends.
func forward(ctx context.Context, client net.Conn, address string) {
	server, err := net.Dial("tcp", address)
	if err != nil {
		_ = client.Close()
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var copying sync.WaitGroup
	copying.Go(func() { _, _ = io.Copy(server, client); cancel() })
	copying.Go(func() { _, _ = io.Copy(client, server); cancel() })
	<-ctx.Done()
	_, _ = client.Close(), server.Close()
	copying.Wait()
}
