// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/manager/healthz"
	"github.com/wherry-dev/wherry/manager/leaderelection"
)

func TestNewErrors(t *testing.T) {
	taken := errors.New("address already in use")
	for _, c := range []struct {
		name   string
		change func(*Options)
		err    string
	}{
		{"a deadline longer than the lease", func(o *Options) { o.RenewDeadline = new(20 * time.Second) }, "LeaseDuration 15s must be greater than RenewDeadline 20s"},
		{"an unknown lock", func(o *Options) { o.LeaderElectionResourceLock = "configmaps" }, `unknown resource lock "configmaps"`},
		{"a failing NewClient", func(o *Options) {
			o.NewClient = func(*rest.Config, client.Options) (client.Client, error) { return nil, errors.New("no client") }
		}, "no client"},
		{"a bad config for the lease", func(o *Options) { o.LeaderElectionConfig = withBadCA() }, "root certificates"},
		{"no ID", func(o *Options) { o.LeaderElectionID = "" }, "LeaderElectionID must be configured"},
		{"no namespace", func(o *Options) { o.LeaderElectionNamespace = "" }, "set LeaderElectionNamespace"},
		{"a probe port in use", func(o *Options) {
			o.HealthProbeBindAddress = ":1"
			o.listen = func(string) (net.Listener, error) { return nil, taken }
		}, "health probe server: address already in use; to use another address, set HealthProbeBindAddress in manager.Options"},
		{"a metrics handler at /metrics", func(o *Options) {
			o.Metrics.BindAddress, o.Metrics.ExtraHandlers = ":1", map[string]http.Handler{"/metrics": http.NotFoundHandler()}
		}, "/metrics"},
	} {
		w := newTestServer(0)
		o := w.electionOptions()
		c.change(&o)
		if m, err := New(w.Config(), o); m != nil || err == nil || !strings.Contains(err.Error(), c.err) {
			t.Errorf("%s: error %v, want %q", c.name, err, c.err)
		}
	}
	if _, err := New(nil, Options{}); err == nil {
		t.Error("made without a config")
	}
	_, err := New(withBadCA(), newTestServer(0).options())
	contains(t, text(err), "root certificates")
}

func withBadCA() *rest.Config {
	return &rest.Config{TLSClientConfig: rest.TLSClientConfig{CAData: []byte("junk")}}
}

func TestNewClosesListenersOnError(t *testing.T) {
	w, l := newTestServer(0), newMemListener()
	o := w.options()
	o.HealthProbeBindAddress, o.PprofBindAddress = ":1", ":2"
	o.listen = func(address string) (net.Listener, error) {
		if address == ":1" {
			return l, nil
		}
		return nil, errors.New("taken")
	}
	if _, err := New(w.Config(), o); err == nil || !strings.Contains(err.Error(), "set PprofBindAddress in manager.Options") {
		t.Errorf("error: %v", err)
	}
	if !l.isClosed() {
		t.Error("the probes' listener is open")
	}
}

func TestStartWithCancelledContextClosesListeners(t *testing.T) {
	w, l := newTestServer(0), newMemListener()
	o := w.electionOptions()
	o.HealthProbeBindAddress, o.listen = ":1", func(string) (net.Listener, error) { return l, nil }
	m, err := New(w.Config(), o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := m.Start(ctx); err != nil {
		t.Error(err)
	}
	if !l.isClosed() {
		t.Error("the probes' listener is open")
	}
}

func TestGetters(t *testing.T) {
	w := newTestServer(0)
	config := w.Config()
	a, err := New(config, w.electionOptions())
	if err != nil {
		t.Fatal(err)
	}
	b, err := New(config, w.options())
	if err != nil {
		t.Fatal(err)
	}
	if config.WrapTransport != nil {
		t.Error("the caller's config was changed")
	}
	for _, h := range []*http.Client{a.GetHTTPClient(), b.GetHTTPClient()} {
		if h == nil || h == http.DefaultClient {
			t.Error("a manager has no HTTP client of its own")
		}
	}
	if a.GetHTTPClient() == b.GetHTTPClient() {
		t.Error("two managers share an HTTP client")
	}
	if a.GetClient() == nil || a.GetCache() == nil || a.GetScheme() == nil || a.GetRESTMapper() == nil || a.GetAPIReader() == nil ||
		a.GetFieldIndexer() == nil || a.GetConfig() == nil || a.GetLogger().GetSink() == nil || a.GetControllerOptions().Logger.GetSink() == nil {
		t.Error("a part is missing")
	}
	if len(w.Requests()) > 0 {
		t.Errorf("New asked the API server: %v", w.Requests())
	}
}

// start starts a manager. stop stops it and returns the error of Start.
func start(t *testing.T, m Manager) (stop func() error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- m.Start(ctx) }()
	return func() error {
		cancel()
		return <-ended
	}
}

// TestProbes checks that probes are served before the caches have synced
// (controller-runtime#2321).
func TestProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, l := newTestServer(0), newMemListener()
		o := w.electionOptions()
		o.HealthProbeBindAddress = ":8081"
		o.LivenessEndpointName = "live/"
		o.listen = func(address string) (net.Listener, error) {
			if address != ":8081" {
				t.Errorf("listening on %s", address)
			}
			return l, nil
		}
		m, err := New(w.Config(), o)
		if err != nil {
			t.Fatal(err)
		}
		ready := false
		check := func(*http.Request) error {
			if !ready {
				return errors.New("not yet")
			}
			return nil
		}
		if err := errors.Join(m.AddReadyzCheck("mine", check), m.AddHealthzCheck("ping", healthz.Ping)); err != nil {
			t.Error(err)
		}
		mustAdd(t, m.(*controllerManager).lifecycle, &cacheRunnable{testRunnable: &testRunnable{"cache", &eventLog{}, 0}, syncs: time.Hour})
		stop := start(t, m)
		for range 2 {
			for path, want := range map[string]struct {
				code int
				body string
			}{
				"/live":                {200, "ok"},
				"/live/ping":           {200, "ok"},
				"/live?verbose":        {200, "[+]ping ok\nhealthz check passed\n"},
				"/live/mine":           {404, "404 page not found\n"},
				"/healthz":             {404, "404 page not found\n"},
				"/readyz":              {500, "[-]mine failed: reason withheld\nhealthz check failed\n"},
				"/readyz/mine":         {500, "internal server error: reason withheld\n"},
				"/readyz?exclude=mine": {200, "ok"},
			} {
				if ready && strings.HasPrefix(path, "/readyz") {
					want.code, want.body = 200, "ok"
				}
				if code, body := l.get(t, path); code != want.code || body != want.body {
					t.Errorf("%s: %d %q, want %d %q", path, code, body, want.code, want.body)
				}
			}
			ready = true
		}
		if err := m.Start(t.Context()); err == nil {
			t.Error("started twice")
		}
		if code, _ := l.get(t, "/live"); code != 200 {
			t.Errorf("a second start broke the first: %d", code)
		}
		if m.AddHealthzCheck("late", healthz.Ping) == nil || m.AddReadyzCheck("late", healthz.Ping) == nil || m.AddMetricsServerExtraHandler("/late", nil) == nil {
			t.Error("something was added after the start")
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * time.Hour)
	})
}

func TestProbeFailuresGoToTheLogger(t *testing.T) {
	w, l := newTestServer(0), newMemListener()
	logger, logged := logTo()
	o := w.options()
	o.Logger, o.HealthProbeBindAddress = logger, ":8081"
	o.listen = func(string) (net.Listener, error) { return l, nil }
	m, err := New(w.Config(), o)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(m.AddReadyzCheck("nil", nil), m.AddHealthzCheck("panics", func(*http.Request) error { panic("boom") })); err != nil {
		t.Fatal(err)
	}
	stop := start(t, m)
	if code, _ := l.get(t, "/readyz"); code != http.StatusInternalServerError {
		t.Errorf("a nil check: status %d", code)
	}
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		l.conns <- server
		return client, nil
	}}
	if _, err := (&http.Client{Transport: transport}).Get("http://x/healthz"); err == nil || !strings.Contains(logged(), "boom") {
		t.Errorf("a check that panics: %v, logged:\n%s", err, logged())
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}

func TestNilRunnableFailsTheStart(t *testing.T) {
	w := newTestServer(0)
	m, err := New(w.Config(), w.options())
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Add(nil); err != nil {
		t.Fatal(err)
	}
	if err := m.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "nil was passed to Manager.Add") {
		t.Errorf("Start: %v", err)
	}
}

func TestProfiles(t *testing.T) {
	w, l := newTestServer(0), newMemListener()
	o := w.options()
	o.PprofBindAddress = "127.0.0.1:6060"
	o.listen = func(string) (net.Listener, error) { return l, nil }
	m, err := New(w.Config(), o)
	if err != nil {
		t.Fatal(err)
	}
	stop := start(t, m)
	for path, want := range map[string]string{
		"/debug/pprof/": "goroutine", "/debug/pprof/goroutine?debug=1": "goroutine profile", "/debug/pprof/cmdline": "test", "/debug/pprof/symbol": "num_symbols",
	} {
		if code, body := l.get(t, path); code != 200 || !strings.Contains(body, want) {
			t.Errorf("%s: %d %.60q", path, code, body)
		}
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}

func TestNoGoroutineLeaks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestServer(0)
		for i := range 100 {
			o := w.electionOptions()
			o.HealthProbeBindAddress, o.PprofBindAddress = ":1", ":2"
			o.listen = func(string) (net.Listener, error) { return newMemListener(), nil }
			m, err := New(w.Config(), o)
			if err != nil {
				t.Fatal(err)
			}
			j := &eventLog{}
			for _, r := range []Runnable{&testRunnable{"leader", j, 0}, replicaRunnable{&testRunnable{"other", j, 0}}, warmupTestRunnable{&testRunnable{"warm", j, 0}}} {
				if err := m.Add(r); err != nil {
					t.Fatal(err)
				}
			}
			stop := start(t, m)
			<-m.Elected()
			synctest.Wait()
			began := time.Now()
			if err := stop(); err != nil {
				t.Errorf("round %d: %v", i, err)
			}
			if d := time.Since(began); d > time.Second {
				t.Errorf("round %d: stopped after %s", i, d)
			}
			if got := len(strings.Split(j.String(), "\n")); got != 8 {
				t.Errorf("round %d:\n%s", i, j)
			}
		}
	})
}

// TestWebhookServerRunsOnDemand checks that the webhook server is started only
// if GetWebhookServer was called.
func TestWebhookServerRunsOnDemand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, asked := range []int{0, 1, 2} {
			w, j := newTestServer(0), &eventLog{}
			o := w.options()
			o.WebhookServer = webhookRunnable{testRunnable: &testRunnable{"webhook", j, 0}}
			m, err := New(w.Config(), o)
			if err != nil {
				t.Fatal(err)
			}
			if m.GetConverterRegistry() == nil || m.GetConverterRegistry() != m.GetConverterRegistry() {
				t.Error("no registry, or more than one")
			}
			for range asked {
				if m.GetWebhookServer() != o.WebhookServer {
					t.Error("another server")
				}
			}
			stop := start(t, m)
			synctest.Wait()
			if err := stop(); err != nil {
				t.Error(err)
			}
			if got := j.count("start webhook"); got != min(asked, 1) {
				t.Errorf("asked %d times, started %d times", asked, got)
			}
		}
	})
}

// create creates a ConfigMap.
func create(ctx context.Context, c client.Client, name string) error {
	return c.Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name}})
}

// TestPartitionedLeaderStopsWriting has a leader that cannot reach its lease
// but can send other requests. It must stop writing.
func TestPartitionedLeaderStopsWriting(t *testing.T) {
	for _, standDown := range []bool{false, true} {
		t.Run(fmt.Sprintf("stand down %v", standDown), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTestServer(300 * time.Millisecond)
				o := w.electionOptions()
				o.LeaderElectionStandDown = standDown
				o.GracefulShutdownTimeout = new(time.Minute)
				m, err := New(w.Config(), o)
				if err != nil {
					t.Fatal(err)
				}
				var refused error
				const writing = 70 * time.Second
				// It continues to write after its context has ended.
				err = m.Add(RunnableFunc(func(ctx context.Context) error {
					ctx = context.WithoutCancel(ctx)
					until := time.Now().Add(writing)
					for i := 0; time.Now().Before(until); i++ {
						if err := create(ctx, m.GetClient(), fmt.Sprint("elected-", i)); err != nil {
							refused = err
						}
						time.Sleep(200 * time.Millisecond)
					}
					return nil
				}))
				if err != nil {
					t.Fatal(err)
				}
				err = m.Add(otherFunc(func(ctx context.Context) error {
					for i := 0; ctx.Err() == nil; i++ {
						_ = create(context.WithoutCancel(ctx), m.GetClient(), fmt.Sprint("other-", i))
						time.Sleep(200 * time.Millisecond)
					}
					return nil
				}))
				if err != nil {
					t.Fatal(err)
				}
				stop := start(t, m)
				<-m.Elected()
				time.Sleep(30 * time.Second)
				w.partitioned.Store(true)
				term := w.lastRenewal()
				time.Sleep(39 * time.Second)
				if !standDown {
					if err := stop(); !errors.Is(err, leaderelection.ErrLost) {
						t.Errorf("ended with: %v", err)
					}
				}
				time.Sleep(2 * time.Second)
				synctest.Wait()
				last := map[string]time.Duration{}
				for _, s := range w.writes("configmaps") {
					kind := "other"
					if strings.Contains(string(s.Body), "elected-") {
						kind = "elected"
					}
					last[kind] = s.At.Sub(term)
				}
				within(t, "last elected write, from the last renewal", last["elected"], 9*time.Second, 10*time.Second)
				if !errors.Is(refused, leaderelection.ErrTermOver) {
					t.Errorf("refused with: %v", refused)
				}
				if standDown {
					within(t, "last write of another runnable", last["other"], 38*time.Second, 45*time.Second)
					w.partitioned.Store(false)
					if err := stop(); err != nil {
						t.Errorf("ended with: %v", err)
					}
				} else {
					within(t, "last write of another runnable", last["other"], 9*time.Second, 10*time.Second)
				}
			})
		})
	}
}

// TestHangingWriteIsCancelled checks that a running write is cancelled when the
// lease expires.
func TestHangingWriteIsCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestServer(time.Hour)
		m, err := New(w.Config(), w.electionOptions())
		if err != nil {
			t.Fatal(err)
		}
		var cut error
		var took time.Duration
		err = m.Add(RunnableFunc(func(context.Context) error {
			time.Sleep(time.Second)
			w.partitioned.Store(true)
			term := w.lastRenewal()
			cut = create(context.Background(), m.GetClient(), "slow")
			took = time.Since(term)
			return nil
		}))
		if err != nil {
			t.Fatal(err)
		}
		if err := m.Start(t.Context()); !errors.Is(err, leaderelection.ErrLost) {
			t.Errorf("ended with: %v", err)
		}
		time.Sleep(time.Minute) // sending the last events hangs too and has its own timeout
		synctest.Wait()
		if !errors.Is(cut, leaderelection.ErrTermOver) || took != 15*time.Second {
			t.Errorf("after %s: %v", took, cut)
		}
	})
}

// TestEventsAreFlushed checks that events which are recorded before the last
// runnable has stopped are sent before Start returns, and that later events are
// not sent.
func TestEventsAreFlushed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestServer(0)
		m, err := New(w.Config(), w.electionOptions())
		if err != nil {
			t.Fatal(err)
		}
		about := &corev1.ConfigMap{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}, ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "x"}}
		events := m.GetEventRecorder("tester")
		err = m.Add(RunnableFunc(func(ctx context.Context) error {
			<-ctx.Done()
			time.Sleep(time.Second)
			events.Eventf(about, nil, corev1.EventTypeNormal, "Last", "Stop", "last words")
			return nil
		}))
		if err != nil {
			t.Fatal(err)
		}
		stop := start(t, m)
		<-m.Elected()
		time.Sleep(time.Minute)
		if err := stop(); err != nil {
			t.Error(err)
		}
		all := w.writes("events")
		text := ""
		for _, r := range all {
			text += string(r.Body)
		}
		for _, want := range []string{"became leader", "stopped leading", "last words"} {
			if !strings.Contains(text, want) {
				t.Errorf("no event %q among %d", want, len(all))
			}
		}
		events.Eventf(about, nil, corev1.EventTypeNormal, "Late", "Stop", "too late")
		time.Sleep(time.Minute)
		if n := len(w.writes("events")); n != len(all) {
			t.Errorf("%d events sent after the end", n-len(all))
		}
	})
}

// TestLeaseInAnotherCluster checks that events about the lease are sent to the
// lease's cluster, and that requests have a user agent.
func TestLeaseInAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own, other := newTestServer(0), newTestServer(0)
		o := own.electionOptions()
		o.LeaderElectionConfig = other.Config()
		m, err := New(own.Config(), o)
		if err != nil {
			t.Fatal(err)
		}
		stop := start(t, m)
		<-m.Elected()
		if err := create(t.Context(), m.GetClient(), "x"); err != nil {
			t.Error(err)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
		if n := len(own.writes("events")) + len(own.writes("leases")); n > 0 {
			t.Errorf("%d writes about the lease went to the manager's own cluster", n)
		}
		text := ""
		for _, r := range other.writes("events") {
			text += string(r.Body)
		}
		if !strings.Contains(text, "became leader") || !strings.Contains(text, "stopped leading") {
			t.Errorf("the events are %q", text)
		}
		for _, r := range append(own.Requests(), other.Requests()...) {
			if agent := r.HTTP.UserAgent(); !strings.HasPrefix(agent, rest.DefaultKubernetesUserAgent()) {
				t.Errorf("%s %s was sent by %q", r.HTTP.Method, r.HTTP.URL, agent)
			}
		}
	})
}
