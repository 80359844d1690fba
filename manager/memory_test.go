// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/servertest"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// memListener is a listener without a port. Use dial to connect.
type memListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newMemListener() *memListener {
	return &memListener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *memListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *memListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *memListener) isClosed() bool {
	select {
	case <-l.closed:
		return true
	default:
		return false
	}
}

func (l *memListener) Addr() net.Addr { return &net.UnixAddr{Name: "memory", Net: "unix"} }

// get sends a request on a new connection.
func (l *memListener) get(t *testing.T, path string) (code int, body string) {
	t.Helper()
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		select {
		case l.conns <- server:
			return client, nil
		case <-l.closed:
			return nil, net.ErrClosed
		}
	}}
	defer transport.CloseIdleConnections()
	resp, err := (&http.Client{Transport: transport}).Get("http://memory" + path)
	if err != nil {
		t.Error(err)
		return 0, ""
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Error(err)
	}
	return resp.StatusCode, string(b)
}

// testServer is an API server that can delay responses and reject requests for
// leases.
type testServer struct {
	*servertest.Server
	partitioned atomic.Bool
}

// newTestServer creates a server that delays all responses except those about
// leases.
func newTestServer(delay time.Duration) *testServer {
	w := &testServer{Server: servertest.New()}
	w.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if r.Resource == "leases" {
			if w.partitioned.Load() {
				return nil, errors.New("partition")
			}
			return serve()
		}
		select {
		case <-time.After(delay):
			return serve()
		case <-r.HTTP.Context().Done():
			return nil, r.HTTP.Context().Err()
		}
	})
	return w
}

// lastRenewal returns when the lease was last renewed.
func (w *testServer) lastRenewal() time.Time {
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "op"}}
	w.Load(lease)
	return lease.Spec.RenewTime.Time
}

// writes returns the writes to a resource, oldest first.
func (w *testServer) writes(resource string) (out []*servertest.Request) {
	for _, r := range w.Requests() {
		if r.HTTP.Method != http.MethodGet && r.Resource == resource {
			out = append(out, r)
		}
	}
	return out
}

// options returns options for a manager that opens no port and sends no
// discovery requests.
func (w *testServer) options() Options {
	return Options{
		Metrics:        metricsserver.Options{BindAddress: "0"},
		MapperProvider: func(*rest.Config, *http.Client) (meta.RESTMapper, error) { return w.Mapper(), nil },
	}
}

// electionOptions returns options with leader election.
func (w *testServer) electionOptions() Options {
	o := w.options()
	o.LeaderElection, o.LeaderElectionID, o.LeaderElectionNamespace = true, "op", "ns"
	o.LeaderElectionReleaseOnCancel = true
	return o
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	err := errors.Join(errs...)
	if err != nil {
		t.Fatal(err)
	}
}

// newManager returns a manager with runnables, which is not started.
func (w *testServer) newManager(t *testing.T, o Options, runnables ...Runnable) Manager {
	t.Helper()
	m, err := New(w.Config(), o)
	must(t, err)
	for _, r := range runnables {
		must(t, m.Add(r))
	}
	return m
}

func contains(t *testing.T, got string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in:\n%s", want, got)
		}
	}
}
