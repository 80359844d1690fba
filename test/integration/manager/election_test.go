// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/leaderelection"
)

func readLease(t *testing.T, name string) *coordinationv1.Lease {
	t.Helper()
	l := &coordinationv1.Lease{}
	if err := live.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: name}, l); err != nil {
		t.Fatal(err)
	}
	return l
}

func TestTwoManagersTakeTurns(t *testing.T) {
	t.Parallel()
	only, lease := &exclusive{t: t}, unique("turns")
	before := start(t, config, options(lease), only.as("0"))
	before.awaitElection(t, timeout)
	for turn := range 4 {
		next := start(t, config, options(lease), only.as(fmt.Sprint(turn+1)))
		time.Sleep(2 * retryPeriod)
		select {
		case <-next.Elected():
			t.Fatal("there are two leaders")
		default:
		}
		if err := before.stop(); err != nil {
			t.Error(err)
		}
		stopped := time.Now()
		if took := next.awaitElection(t, timeout).Sub(stopped); took > leaseDuration-time.Second {
			t.Errorf("round %d: elected %s after the other had stopped", turn, took)
		}
		before = next
	}
	if err := before.stop(); err != nil {
		t.Error(err)
	}
	l := readLease(t, lease)
	if *l.Spec.HolderIdentity != "" || *l.Spec.LeaseTransitions != 4 {
		t.Errorf("lease at the end: %+v", l.Spec)
	}
}

// runReplica runs a replica with the lease "killed" until it is killed.
func runReplica(kubeconfig string) {
	c, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m, err := manager.New(c, options("killed"))
	if err == nil {
		err = m.Start(context.Background())
	}
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

func writeKubeconfig(t *testing.T) string {
	t.Helper()
	k := clientcmdapi.NewConfig()
	k.Clusters["x"] = &clientcmdapi.Cluster{Server: config.Host, CertificateAuthorityData: config.CAData}
	k.AuthInfos["x"] = &clientcmdapi.AuthInfo{Token: config.BearerToken, ClientCertificateData: config.CertData, ClientKeyData: config.KeyData}
	k.Contexts["x"] = &clientcmdapi.Context{Cluster: "x", AuthInfo: "x"}
	k.CurrentContext = "x"
	file := filepath.Join(t.TempDir(), "kubeconfig")
	if err := clientcmd.WriteToFile(*k, file); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestKilledLeader(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	leader := exec.Command(self)
	leader.Env = append(os.Environ(), asReplica+"="+writeKubeconfig(t))
	leader.Stderr = os.Stderr
	if err := leader.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = leader.Process.Kill() }()
	eventually(t, timeout, "the other process leads", func() bool {
		l := &coordinationv1.Lease{}
		err := live.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "killed"}, l)
		return err == nil && *l.Spec.HolderIdentity != ""
	})
	next := start(t, config, options("killed"))
	time.Sleep(leaseDuration + time.Second)
	select {
	case <-next.Elected():
		t.Fatal("there are two leaders")
	default:
	}
	if err := leader.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = leader.Wait()
	renewed := readLease(t, "killed").Spec.RenewTime.Time
	waited := next.awaitElection(t, timeout).Sub(renewed)
	if waited < leaseDuration || waited > 2*leaseDuration {
		t.Errorf("elected %s after the last renewal, want a little more than %s", waited, leaseDuration)
	}
	if err := next.stop(); err != nil {
		t.Error(err)
	}
}

// proxy is a proxy for the API server. It records when writes arrive, and can stop answering.
type proxy struct {
	*httptest.Server

	mu       sync.Mutex
	isCut    chan struct{} // closed when it stops answering
	writes   []time.Time   // arrival times of writes, except leases and events
	renewals []time.Time   // arrival times of successful lease renewals
}

func newProxy(t *testing.T) *proxy {
	t.Helper()
	transport, err := rest.TransportFor(config)
	if err != nil {
		t.Fatal(err)
	}
	target, err := url.Parse(config.Host)
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{isCut: make(chan struct{})}
	forward := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }, Transport: transport, FlushInterval: -1,
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		arrived := time.Now()
		if isWrite(req) {
			p.mu.Lock()
			p.writes = append(p.writes, arrived)
			p.mu.Unlock()
		}
		select {
		case <-p.isCut:
			_, _ = io.Copy(io.Discard, req.Body) // so that the server notices when the client disconnects
			<-req.Context().Done()
			return
		default:
		}
		seen := &statusWriter{ResponseWriter: w}
		forward.ServeHTTP(seen, req)
		if req.Method != http.MethodGet && strings.Contains(req.URL.Path, "/leases") && seen.code < 300 {
			p.mu.Lock()
			p.renewals = append(p.renewals, arrived)
			p.mu.Unlock()
		}
	}))
	t.Cleanup(func() {
		p.CloseClientConnections()
		p.Close()
	})
	return p
}

type statusWriter struct {
	http.ResponseWriter
	code int
}

func (w *statusWriter) WriteHeader(code int) {
	w.code = code
	w.ResponseWriter.WriteHeader(code)
}

func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// sendDelay is the time that a busy machine may need from accepting a write to recording it as sent. TestFence and TestTermBounds
// check the exact time limit with a simulated clock.
const sendDelay = time.Second

// enoughWrites is the number of writes before the connection is cut.
const enoughWrites = 100

// written returns the number of writes that have arrived.
func (p *proxy) written() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.writes)
}

// leadershipEnd returns when the leadership of the last renewal ended: for new writes, and for those that are already sent. It
// starts when the renewal was sent, which is before it arrived, so both times are a little late.
func (p *proxy) leadershipEnd() (send, lease time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := p.renewals[len(p.renewals)-1]
	return last.Add(renewDeadline), last.Add(leaseDuration)
}

// writeRecorder records when a client sends writes. It is the innermost transport, because a busy proxy may record a write too
// late.
type writeRecorder struct {
	mu   sync.Mutex
	sent []time.Time
}

func (o *writeRecorder) wrap(rt http.RoundTripper) http.RoundTripper {
	return roundTripper(func(req *http.Request) (*http.Response, error) {
		if isWrite(req) {
			o.mu.Lock()
			o.sent = append(o.sent, time.Now())
			o.mu.Unlock()
		}
		return rt.RoundTrip(req)
	})
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

// isWrite reports whether a request is a write, but not by the leader election or the event recorder.
func isWrite(req *http.Request) bool {
	return req.Method != http.MethodGet && !strings.Contains(req.URL.Path, "/leases") && !strings.Contains(req.URL.Path, "/events")
}

// countAfter returns how many times are after end, and how many there are. mu protects the list.
func countAfter(mu *sync.Mutex, times *[]time.Time, end time.Time) (n, all int) {
	mu.Lock()
	defer mu.Unlock()
	for _, at := range *times {
		if at.After(end) {
			n++
		}
	}
	return n, len(*times)
}

// TestPartitionedLeader cuts the connection of a leader that writes all the time. It must not send any write after its leadership
// has ended, even if its reconciler ignores its context.
func TestPartitionedLeader(t *testing.T) {
	t.Parallel()
	for _, standDown := range []bool{false, true} {
		t.Run(fmt.Sprintf("stand down %v", standDown), func(t *testing.T) {
			t.Parallel()
			lease := unique(fmt.Sprintf("partition-%v", standDown))
			p := newProxy(t)
			o := options(lease)
			o.LeaderElectionStandDown = standDown
			if err := client.IgnoreAlreadyExists(live.Create(t.Context(), configMap(lease))); err != nil {
				t.Fatal(err)
			}
			stopWriting := make(chan struct{})
			var refused atomic.Pointer[error] // a leader that stands down may be elected again
			var writers sync.WaitGroup
			c := make(chan client.Client, 1)
			write := manager.RunnableFunc(func(ctx context.Context) error {
				writing := context.WithoutCancel(ctx)
				cl := <-c
				c <- cl
				if err := cl.Patch(ctx, configMap(lease), client.RawPatch(client.Merge.Type(), []byte(`{"data":{"first":""}}`))); err != nil {
					return err // this first read may take longer than an attempt
				}
				for i := range 4 {
					writers.Go(func() {
						for n := 0; ; n++ {
							select {
							case <-stopWriting:
								return
							default:
							}
							// Each write has a timeout, so that there is more than one after the connection is cut.
							attempt, done := context.WithTimeout(writing, 200*time.Millisecond)
							cm := configMap(lease)
							err := cl.Patch(attempt, cm, client.RawPatch(client.Merge.Type(), fmt.Appendf(nil, `{"data":{"w%d":"%d"}}`, i, n)))
							done()
							if i == 0 && err != nil {
								refused.Store(&err)
							}
							time.Sleep(5 * time.Millisecond)
						}
					})
				}
				<-ctx.Done()
				return nil
			})
			out := &writeRecorder{}
			leader := start(t, &rest.Config{Host: p.URL, QPS: -1, WrapTransport: out.wrap}, o, write)
			c <- leader.GetClient()
			leader.awaitElection(t, timeout)
			next := start(t, config, options(lease))
			eventually(t, timeout, "the writes are under way", func() bool { return p.written() >= enoughWrites })
			close(p.isCut)
			if !standDown {
				if err := <-leader.ended; !errors.Is(err, leaderelection.ErrLost) {
					t.Errorf("ended with: %v", err)
				}
			}
			elected := next.awaitElection(t, timeout)
			time.Sleep(time.Second)
			close(stopWriting)
			writers.Wait()

			end, leaseEnd := p.leadershipEnd()
			late, all := countAfter(&out.mu, &out.sent, end.Add(sendDelay))
			arrivedLate, _ := countAfter(&p.mu, &p.writes, leaseEnd)
			if late != 0 || all < enoughWrites {
				t.Errorf("%d of %d writes were sent after the end of the leadership", late, all)
			}
			if arrivedLate != 0 {
				t.Errorf("%d writes arrived after the lease had expired", arrivedLate)
			}
			if !elected.After(end) {
				t.Errorf("the next leader was elected %s before the lease had expired", end.Sub(elected))
			}
			if last := refused.Load(); last == nil || !errors.Is(*last, leaderelection.ErrTermOver) {
				t.Errorf("the last write was refused with: %v", last)
			}
			t.Logf("%d writes, %d after the end of the leadership; next leader elected %s later", all, late, elected.Sub(end).Round(time.Millisecond))
			if standDown {
				_ = leader.stop()
			}
			if err := next.stop(); err != nil {
				t.Error(err)
			}
		})
	}
}
