// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// servingCases cover how the HTTP servers of a manager start and stop.
func servingCases() []testCase {
	cases := inArea("serving", []testCase{
		{name: "a second manager with the same webhook server", run: webhookServerIsReusable},
		{name: "a metrics server is started again", run: metricsServerIsReusable},
		{name: "negative webhook ports", run: negativePortDisablesWebhooks},
		{name: "the stop with a running metrics request", run: stopDuringMetricsRequest},
		{name: "the stop with a running probe", run: stopDuringProbe},
		{name: "the stop with a running webhook request", run: stopDuringWebhookRequest,
			why: "the context of a running webhook request does not end when the server stops"},
		{name: "a program closes its own server", run: serverClosedByProgram},
		{name: "a server with a TLSConfig without a certificate", run: tlsConfigWithoutCertificate},
	})
	return slices.Concat(cases, servingTLSCases())
}

// webhookServerIsReusable checks that a stopped webhook server can start again with its handlers.
func webhookServerIsReusable(t *testing.T, o *outcome) {
	disableHTTP2 := func(c *tls.Config) { c.NextProtos = nil }
	s, address := newWebhookServer(t, webhook.Options{
		CertDir: newCertDir(t), // has a certificate for the name "files"
		TLSOpts: []func(*tls.Config){disableHTTP2},
	})
	s.Register("/", emptyPage)

	for _, round := range []string{"first", "second"} {
		mgr := newManager(t, ctrl.Options{WebhookServer: s})
		checkReady := mgr.GetWebhookServer().StartedChecker()

		stop := startListening(t, address, mgr)
		o.expect(t, round, getHTTPS(address, &tls.Config{}), "HTTP/1.1 200 from [files]")
		o.expect(t, "ready", checkReady(nil), "ok")

		stop()
		o.expect(t, "ready after the stop", checkReady(nil), "error")
	}
}

// metricsServerIsReusable checks that a stopped metrics server accepts a new handler and serves it.
func metricsServerIsReusable(t *testing.T, o *outcome) {
	address := freeAddress(t)
	s, err := metricsserver.NewServer(metricsserver.Options{BindAddress: address}, server, nil)
	must(t, err)

	for _, path := range []string{"/first", "/second"} {
		o.expect(t, "add "+path, s.AddExtraHandler(path, emptyPage), "ok")
		stop := startListening(t, address, s)
		o.expect(t, path, httpStatus(address+path), http.StatusOK)
		stop()
	}
}

// negativePortDisablesWebhooks checks that with any negative port, Start returns at once, even
// twice, and the server counts as ready.
func negativePortDisablesWebhooks(t *testing.T, o *outcome) {
	for _, port := range []int{-1, -2} {
		s := webhook.NewServer(webhook.Options{Host: "127.0.0.1", Port: port, CertDir: t.TempDir()})

		must(t, s.Start(t.Context()))
		must(t, s.Start(t.Context()))
		o.expect(t, fmt.Sprint(port), s.StartedChecker()(nil), "ok")
	}
}

// stopDuringMetricsRequest checks that a handler which waits for its context does not block the
// shutdown.
func stopDuringMetricsRequest(t *testing.T, o *outcome) {
	address, began := freeAddress(t), make(chan struct{})
	mgr := newManager(t, ctrl.Options{Metrics: metricsserver.Options{BindAddress: address}})
	must(t, mgr.AddMetricsServerExtraHandler("/healthz", http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		close(began)
		<-r.Context().Done()
	})))

	expectCleanStopDuringRequest(t, o, mgr, address, began)
}

// stopDuringProbe checks the same for a health check.
func stopDuringProbe(t *testing.T, o *outcome) {
	address, began := freeAddress(t), make(chan struct{})
	mgr := newManager(t, ctrl.Options{HealthProbeBindAddress: address})
	must(t, mgr.AddHealthzCheck("slow", func(r *http.Request) error {
		close(began)
		<-r.Context().Done()
		return nil
	}))

	expectCleanStopDuringRequest(t, o, mgr, address, began)
}

// expectCleanStopDuringRequest starts mgr, requests /healthz, and stops mgr once the handler has
// closed began. Both the stop and the request must succeed.
func expectCleanStopDuringRequest(t *testing.T, o *outcome, mgr manager.Manager, address string, began <-chan struct{}) {
	stop := start(t, mgr)
	within(timeout, func() bool { return isListening(address) })
	startedSoon(t, mgr.Elected())

	status := make(chan int)
	go func() { status <- httpStatus(address + "/healthz") }()
	startedSoon(t, began)

	o.expect(t, "stop", stop(), "ok")
	o.expect(t, "status", <-status, http.StatusOK)
}

// stopDuringWebhookRequest checks that the request is answered, and whether its context stays
// usable.
func stopDuringWebhookRequest(t *testing.T, o *outcome) {
	s, address := newWebhookServer(t, webhook.Options{CertDir: newCertDir(t)})
	began, response := make(chan struct{}), make(chan string)
	s.Register("/", http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		close(began)
		within(timeout, func() bool { return !isListening(address) }) // the shutdown has begun
		o.expect(t, "its context", r.Context().Err(), perLibrary{upstream: "canceled", wherry: "ok"})
	}))
	stop := startListening(t, address, s)
	go func() { response <- getHTTPS(address, &tls.Config{}) }()
	startedSoon(t, began)

	stop()

	o.expect(t, "answered", <-response != noResponse, true)
}

// serverClosedByProgram checks that closing the http.Server inside a manager.Server is no error,
// and that it can be replaced.
func serverClosedByProgram(t *testing.T, o *outcome) {
	address := freeAddress(t)
	s := &manager.Server{Server: &http.Server{Addr: address, Handler: http.NotFoundHandler()}}
	result, stop := startRunnable(t, s)
	within(timeout, func() bool { return isListening(address) })

	must(t, s.Server.Close())
	time.Sleep(quiet) // lets Start notice that before its context ends
	stop()
	o.expect(t, "start", <-result, "ok")

	s.Server = &http.Server{Addr: address, Handler: http.NotFoundHandler()}
	startListening(t, address, s)
	o.expect(t, "with a new http.Server", httpStatus(address+"/"), http.StatusNotFound)
}

// tlsConfigWithoutCertificate checks that such a manager.Server serves plain HTTP.
func tlsConfigWithoutCertificate(t *testing.T, o *outcome) {
	address := freeAddress(t)
	result, _ := startRunnable(t, &manager.Server{Server: &http.Server{
		Addr:      address,
		Handler:   http.NotFoundHandler(),
		TLSConfig: &tls.Config{MinVersion: tls.VersionTLS13},
	}})

	responds := within(timeout, func() bool { return len(result) > 0 || httpStatus(address+"/") == http.StatusNotFound })
	if len(result) > 0 {
		t.Fatalf("Start returned %v, want it to keep serving", <-result)
	}
	o.expect(t, "plain HTTP", responds, true)
}

// emptyPage responds with status 200.
var emptyPage = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})

func freeAddress(t *testing.T) string { return fmt.Sprintf("127.0.0.1:%d", freePort(t)) }

func isListening(address string) bool {
	conn, err := net.Dial("tcp", address)
	return err == nil && conn.Close() == nil
}

func newWebhookServer(t *testing.T, opts webhook.Options) (s webhook.Server, address string) {
	opts.Host, opts.Port = "127.0.0.1", freePort(t)
	return webhook.NewServer(opts), fmt.Sprintf("127.0.0.1:%d", opts.Port)
}

// startRunnable runs r until stop is called or the case ends. result receives what Start returns.
func startRunnable(t *testing.T, r manager.Runnable) (result chan error, stop func()) {
	result = make(chan error, 1)
	stop = runInBackground(t, func(ctx context.Context) error {
		result <- r.Start(ctx)
		return nil
	})
	t.Cleanup(stop)
	return result, stop
}

// startListening starts r, and waits until it listens on the address or has ended.
func startListening(t *testing.T, address string, r manager.Runnable) (stop func()) {
	result, stop := startRunnable(t, r)
	within(timeout, func() bool { return len(result) > 0 || isListening(address) })
	return stop
}

// httpStatus returns the status of a request without TLS, or 0 if it fails.
func httpStatus(addressAndPath string) int {
	httpClient := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: timeout}
	response, err := httpClient.Get("http://" + addressAndPath)
	if err != nil {
		return 0
	}
	_ = response.Body.Close()
	return response.StatusCode
}
