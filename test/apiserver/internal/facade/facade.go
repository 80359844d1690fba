// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package facade

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"

	etcd "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
)

const (
	// Endpoint is the address that clients must use. There is no connection to it.
	Endpoint = "http://wherry.invalid:2379"
	// version is the etcd version in the status, which tells clients what features they can use. It is the newest version that the
	// client library supports.
	version = "3.7.0"

	bufferBytes    = 256 << 10 // of one in-memory connection
	maxUnexpected  = 100       // the maximum number of recorded requests
	maxMessageSize = 4 << 20   // the maximum size of a request; etcd's clients send at most 2 MiB
)

// Store is the store that the facade needs. Its methods must be safe for concurrent use.
type Store interface {
	// Get returns the value of a key and the revision of its last write. If the key does not exist, the revision is 0.
	Get(ctx context.Context, key string) (value []byte, revision int64, err error)
	// Put writes a key if its last write had the given revision, or if the revision is 0 and the key does not exist. It returns the
	// new revision, or ok=false if the condition was not met.
	Put(ctx context.Context, key string, value []byte, revision int64) (written int64, ok bool, err error)
	// Delete deletes a key under the same condition.
	Delete(ctx context.Context, key string, revision int64) (written int64, ok bool, err error)
	// Revision returns the current revision of the store.
	Revision() int64
}

// Facade is the server. Create it with New, pass Dial to the clients, and call Stop at the end.
type Facade struct {
	store    Store
	keys     []string
	listener *bufconn.Listener
	server   *grpc.Server
	done     sync.WaitGroup

	mu         sync.Mutex // protects the fields below
	unexpected []string
	calls      map[string]int
}

// New starts a facade that gives clients access to these keys of the store.
func New(store Store, keys ...string) *Facade {
	f := &Facade{store: store, keys: keys, listener: bufconn.Listen(bufferBytes), calls: map[string]int{}}
	f.server = grpc.NewServer(
		grpc.MaxRecvMsgSize(maxMessageSize),
		grpc.UnaryInterceptor(f.count),
		grpc.StreamInterceptor(func(_ any, _ grpc.ServerStream, info *grpc.StreamServerInfo, _ grpc.StreamHandler) error {
			return f.refuse("%s", info.FullMethod)
		}),
		grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
			method, _ := grpc.MethodFromServerStream(stream)
			return f.refuse("%s", method)
		}),
	)
	etcd.RegisterKVServer(f.server, &keyValue{facade: f})
	etcd.RegisterMaintenanceServer(f.server, &maintenance{facade: f})
	f.done.Go(func() { _ = f.server.Serve(f.listener) })
	return f
}

// Dial connects a client. It ignores network and address, which only make it usable as a net.Dialer.DialContext.
func (f *Facade) Dial(ctx context.Context, _, _ string) (net.Conn, error) {
	return f.listener.DialContext(ctx)
}

// Stop stops the facade and waits for it. Running requests fail.
func (f *Facade) Stop() {
	f.server.Stop()
	f.done.Wait()
}

// Unexpected returns the refused requests, in order.
func (f *Facade) Unexpected() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.unexpected)
}

// Calls returns the number of calls of each method.
func (f *Facade) Calls() map[string]int {
	f.mu.Lock()
	defer f.mu.Unlock()
	out := make(map[string]int, len(f.calls))
	for k, v := range f.calls {
		out[k] = v
	}
	return out
}

// methods are the methods that are answered.
var methods = []string{
	etcd.KV_Range_FullMethodName,
	etcd.KV_Txn_FullMethodName,
	etcd.Maintenance_Status_FullMethodName,
}

func (f *Facade) count(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	if !slices.Contains(methods, info.FullMethod) {
		return nil, f.refuse("%s", info.FullMethod)
	}
	f.mu.Lock()
	f.calls[info.FullMethod]++
	f.mu.Unlock()
	return next(ctx, req)
}

func (f *Facade) refuse(format string, args ...any) error {
	call := fmt.Sprintf(format, args...)
	f.mu.Lock()
	if len(f.unexpected) < maxUnexpected {
		f.unexpected = append(f.unexpected, call)
	}
	f.mu.Unlock()
	return status.Error(codes.Unimplemented, "there is no etcd, and this request is not supported: "+call)
}

func (f *Facade) header() *etcd.ResponseHeader {
	return &etcd.ResponseHeader{ClusterId: 1, MemberId: 1, RaftTerm: 1, Revision: f.store.Revision()}
}
