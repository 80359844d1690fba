// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/leaderelection"
)

// sendDelay is the time that a busy machine may need from accepting a write to recording it as
// sent. TestFence and TestTermBounds check the exact time limit with a simulated clock.
const sendDelay = time.Second

// enoughWrites is the number of writes before the connection is cut.
const enoughWrites = 100

// TestPartitionedLeader cuts the connection of a leader that writes all the time. It must not send
// any write after its leadership has ended, even if its reconciler ignores its context.
func TestPartitionedLeader(t *testing.T) {
	t.Parallel()
	for _, standDown := range []bool{false, true} {
		t.Run(fmt.Sprintf("stand down %v", standDown), func(t *testing.T) {
			t.Parallel()
			testPartition(t, standDown)
		})
	}
}

// With standDown, a manager that loses its lease keeps running. Without it, Start fails.
func testPartition(t *testing.T, standDown bool) {
	lease := uniqueName(fmt.Sprintf("partition-%v", standDown))
	must(t, client.IgnoreAlreadyExists(live.Create(t.Context(), configMap(lease))))

	// Only the leader connects through the proxy.
	p, sent := newProxy(t), &timeLog{}
	options := electionOptions(lease)
	options.LeaderElectionStandDown = standDown
	m, err := manager.New(&rest.Config{Host: p.URL, QPS: -1, WrapTransport: recordWrites(sent)}, options)
	must(t, err)
	writer := &endlessWriter{client: m.GetClient(), name: lease}
	must(t, m.Add(writer))
	leader := runInBackground(t, m)
	leader.awaitElection(t, timeout)
	next := startReplica(t, config, electionOptions(lease))
	eventually(t, timeout, "the writes are under way", func() bool {
		return len(p.writes.all()) >= enoughWrites
	})

	close(p.isCut)
	if !standDown {
		expect.ErrorIs(t, "the leader's Start", <-leader.ended, leaderelection.ErrLost)
	}
	elected := next.awaitElection(t, timeout)
	time.Sleep(time.Second) // the old leader keeps trying to write
	writer.stopped.Store(true)
	writer.running.Wait()

	// The term really counts from when the last renewal was sent, so both times are a little late.
	renewals := p.renewals.all()
	lastRenewal := renewals[len(renewals)-1]
	termEnd, leaseEnd := lastRenewal.Add(renewDeadline), lastRenewal.Add(leaseDuration)

	expect.Equal(t, "writes sent after the term", sent.countAfter(termEnd.Add(sendDelay)), 0)
	expect.Equal(t, "writes that arrived after the lease had expired", p.writes.countAfter(leaseEnd), 0)
	if got := len(sent.all()); got < enoughWrites {
		t.Errorf("%d writes were recorded as sent, want at least %d", got, enoughWrites)
	}
	if !elected.After(termEnd) {
		t.Errorf("the next leader was elected %s before the end of the term", termEnd.Sub(elected))
	}
	lastErr := ptr.Deref(writer.lastErr.Load(), nil)
	expect.ErrorIs(t, "the last failed write", lastErr, leaderelection.ErrTermOver)
	t.Logf("the next leader was elected %s after the term", elected.Sub(termEnd).Round(time.Millisecond))

	if standDown {
		_ = leader.stop() // it is still cut off
	}
	must(t, next.stop())
}

// endlessWriter is a runnable that patches a ConfigMap from four goroutines. They ignore the
// cancellation of its context, and only end when stopped is set.
type endlessWriter struct {
	client  client.Client
	name    string
	stopped atomic.Bool
	running sync.WaitGroup
	lastErr atomic.Pointer[error] // of the first goroutine
}

func (w *endlessWriter) Start(ctx context.Context) error {
	// The first request includes discovery, which may exceed the timeout of the later ones.
	if err := w.client.Patch(ctx, configMap(w.name), mergePatch(`{"data":{"first":""}}`)); err != nil {
		return err
	}
	for id := range 4 {
		w.running.Go(func() { w.writeUntilStopped(context.WithoutCancel(ctx), id) })
	}
	<-ctx.Done()
	return nil
}

func (w *endlessWriter) writeUntilStopped(ctx context.Context, id int) {
	for n := 0; !w.stopped.Load(); n++ {
		// Each write has a timeout, so that there is more than one after the connection is cut.
		attempt, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		err := w.client.Patch(attempt, configMap(w.name), mergePatch(`{"data":{"w%d":"%d"}}`, id, n))
		cancel()
		if id == 0 && err != nil {
			w.lastErr.Store(&err)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// proxy forwards requests to the API server. It records when writes arrive, and can stop answering.
type proxy struct {
	*httptest.Server
	isCut    chan struct{} // close it to make all further requests hang
	writes   timeLog       // except those of leases and events
	renewals timeLog       // the successful writes of leases
}

func newProxy(t *testing.T) *proxy {
	t.Helper()
	transport, err := rest.TransportFor(config)
	must(t, err)
	target, err := url.Parse(config.Host)
	must(t, err)
	p := &proxy{isCut: make(chan struct{})}
	forward := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }, Transport: transport, FlushInterval: -1,
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			w.WriteHeader(http.StatusBadGateway)
		},
	}

	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		arrived := time.Now()
		if isWrite(req) {
			p.writes.add(arrived)
		}
		select {
		case <-p.isCut:
			_, _ = io.Copy(io.Discard, req.Body) // so that the server notices when the client disconnects
			<-req.Context().Done()
			return
		default:
		}

		response := &statusWriter{ResponseWriter: w}
		forward.ServeHTTP(response, req)
		writesLease := req.Method != http.MethodGet && strings.Contains(req.URL.Path, "/leases")
		if writesLease && response.code < 300 {
			p.renewals.add(arrived)
		}
	}))
	t.Cleanup(func() {
		p.CloseClientConnections()
		p.Close()
	})
	return p
}

// statusWriter records the status code of a response.
type statusWriter struct {
	http.ResponseWriter
	code int
}

func (w *statusWriter) WriteHeader(code int) {
	w.code = code
	w.ResponseWriter.WriteHeader(code)
}

func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// recordWrites returns a transport wrapper that logs when a client sends writes. A busy proxy may
// record them too late.
func recordWrites(sent *timeLog) func(http.RoundTripper) http.RoundTripper {
	return func(next http.RoundTripper) http.RoundTripper {
		return roundTripper(func(req *http.Request) (*http.Response, error) {
			if isWrite(req) {
				sent.add(time.Now())
			}
			return next.RoundTrip(req)
		})
	}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

// isWrite reports whether a request is a write, but not by the leader election or the event
// recorder.
func isWrite(req *http.Request) bool {
	return req.Method != http.MethodGet &&
		!strings.Contains(req.URL.Path, "/leases") &&
		!strings.Contains(req.URL.Path, "/events")
}

// timeLog records the times of events from several goroutines.
type timeLog struct {
	mu    sync.Mutex
	times []time.Time
}

func (l *timeLog) add(at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.times = append(l.times, at)
}

func (l *timeLog) all() []time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.times)
}

func (l *timeLog) countAfter(limit time.Time) int {
	return len(slices.DeleteFunc(l.all(), func(at time.Time) bool { return !at.After(limit) }))
}
