// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	stdlog "log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"
	certutil "k8s.io/client-go/util/cert"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
)

// servingCases have the HTTP servers of a manager: their certificates, their start and their stop.
func servingCases() []testCase {
	const area = "serving"
	cases := []testCase{
		{area, "a client CA beside GetConfigForClient", "", servingClientCA},
		{area, "a self-signed certificate beside GetConfigForClient", "", func(t *testing.T, o *outcome) {
			o.note("response", servingGet(servingMetrics(t, t.TempDir(), servingCopy), &tls.Config{}))
			pair := servingPair(t, servingFiles(t))
			o.note("the copy has its own", servingGet(servingMetrics(t, t.TempDir(), func(c *tls.Config) {
				c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
					own := c.Clone()
					own.NextProtos, own.Certificates = nil, []tls.Certificate{pair}
					return own, nil
				}
			}), &tls.Config{ServerName: "files"}))
		}},
		{area, "a self-signed certificate with RSA cipher suites", "", func(t *testing.T, o *outcome) {
			address := servingMetrics(t, t.TempDir(), func(c *tls.Config) {
				c.NextProtos, c.MaxVersion, c.CipherSuites = nil, tls.VersionTLS12, []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256}
			})
			o.note("response", servingGet(address, &tls.Config{}))
		}},
		{area, "a second manager with the same webhook server", "", servingSecondManager},
		{area, "a metrics server is started again", "", servingMetricsAgain},
		{area, "negative webhook ports", "", func(t *testing.T, o *outcome) {
			for _, port := range []int{-1, -2} {
				s := webhook.NewServer(webhook.Options{Host: "127.0.0.1", Port: port, CertDir: t.TempDir()})
				o.note(fmt.Sprint(port), errors.Join(s.Start(t.Context()), s.Start(t.Context()), s.StartedChecker()(nil)))
			}
		}},
		{area, "the stop with a running metrics request", "", servingStop(func(opts *ctrl.Options, address string) { opts.Metrics.BindAddress = address },
			func(mgr manager.Manager, wait func(*http.Request)) error {
				return mgr.AddMetricsServerExtraHandler("/healthz", http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { wait(r) }))
			})},
		{area, "the stop with a running probe", "", servingStop(func(opts *ctrl.Options, address string) { opts.HealthProbeBindAddress = address },
			func(mgr manager.Manager, wait func(*http.Request)) error {
				return mgr.AddHealthzCheck("slow", func(r *http.Request) error { wait(r); return nil })
			})},
		{area, "the stop with a running webhook request", "the context of a running webhook request does not end when the server stops", servingWebhookStop},
		{area, "a program closes its own server", "", servingClosedByProgram},
		{area, "a server with a TLSConfig without a certificate", "", func(t *testing.T, o *outcome) {
			address := servingAddress(t)
			s := &manager.Server{Server: &http.Server{Addr: address, Handler: http.NotFoundHandler(), TLSConfig: &tls.Config{MinVersion: tls.VersionTLS13}}}
			ended := make(chan error, 1)
			defer inBackground(t, func(ctx context.Context) error { ended <- s.Start(ctx); return nil })()
			o.note("plain HTTP", within(timeout, func() bool { return len(ended) > 0 || servingPlain(address+"/") == http.StatusNotFound }) && len(ended) == 0)
		}},
		{processArea, "a failed handshake with the metrics server", "errors of net/http go to the logger", servingHandshakeError},
	}
	for name, listen := range map[string]func(*testing.T, string, func(*tls.Config)) string{"webhooks": servingWebhooks, "metrics": servingMetrics} {
		cases = append(cases, testCase{area, name + ": GetConfigForClient beside files", "", func(t *testing.T, o *outcome) {
			dir := servingFiles(t)
			o.note("it returns nil", servingGet(listen(t, dir, func(c *tls.Config) {
				c.NextProtos = []string{"http/1.1"}
				c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return nil, nil }
			}), &tls.Config{}))
			o.note("it returns a copy with HTTP/2", servingGet(listen(t, dir, servingCopy), &tls.Config{}))
		}})
	}
	return cases
}

// servingCopy is an element of TLSOpts that gives each client a changed copy of the server's configuration.
func servingCopy(c *tls.Config) {
	c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		own := c.Clone()
		own.NextProtos = []string{"h2"}
		return own, nil
	}
}

// servingFiles returns a folder with a certificate for the name "files", and its CA.
func servingFiles(t *testing.T) string {
	chain, key, err := certutil.GenerateSelfSignedCertKey("files", nil, nil)
	must(t, err)
	dir := t.TempDir()
	for name, content := range map[string][]byte{"tls.crt": chain, "tls.key": key, "ca.crt": chain} {
		must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	return dir
}

func servingPair(t *testing.T, dir string) tls.Certificate {
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
	must(t, err)
	return pair
}

func servingAddress(t *testing.T) string { return fmt.Sprintf("127.0.0.1:%d", freePort(t)) }

func servingListens(address string) bool {
	conn, err := net.Dial("tcp", address)
	return err == nil && conn.Close() == nil
}

// servingRun runs a server until the case ends, and returns when it listens or has failed.
func servingRun(t *testing.T, address string, s manager.Runnable) (stop func()) {
	ended := make(chan error, 1)
	stop = inBackground(t, func(ctx context.Context) error { ended <- s.Start(ctx); return nil })
	t.Cleanup(stop)
	within(timeout, func() bool { return len(ended) > 0 || servingListens(address) })
	return stop
}

func servingWebhookServer(t *testing.T, opts webhook.Options) (s webhook.Server, address string) {
	opts.Host, opts.Port = "127.0.0.1", freePort(t)
	return webhook.NewServer(opts), fmt.Sprintf("127.0.0.1:%d", opts.Port)
}

func servingWebhooks(t *testing.T, dir string, change func(*tls.Config)) (address string) {
	s, address := servingWebhookServer(t, webhook.Options{CertDir: dir, TLSOpts: []func(*tls.Config){change}})
	servingRun(t, address, s)
	return address
}

func servingMetrics(t *testing.T, dir string, change func(*tls.Config)) (address string) {
	address = servingAddress(t)
	s, err := metricsserver.NewServer(metricsserver.Options{BindAddress: address, SecureServing: true, CertDir: dir, TLSOpts: []func(*tls.Config){change}}, server, nil)
	must(t, err)
	servingRun(t, address, s)
	return address
}

// servingGet returns the protocol and status of a request for the root, and the name in the server's certificate.
func servingGet(address string, config *tls.Config) string {
	config.InsecureSkipVerify = true // the outcome has the name
	transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true, DisableKeepAlives: true}
	response, err := (&http.Client{Transport: transport, Timeout: timeout}).Get("https://" + address + "/")
	if err != nil {
		return "none"
	}
	_ = response.Body.Close()
	return fmt.Sprint(response.Proto, " ", response.StatusCode, " from ", response.TLS.PeerCertificates[0].DNSNames)
}

// servingPlain returns the status of a request without TLS, or 0.
func servingPlain(url string) int {
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: timeout}).Get("http://" + url)
	if err != nil {
		return 0
	}
	_ = response.Body.Close()
	return response.StatusCode
}

func servingClientCA(t *testing.T, o *outcome) {
	dir := servingFiles(t)
	pair := servingPair(t, dir)
	own := func(c *tls.Config) {
		c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	s, address := servingWebhookServer(t, webhook.Options{CertDir: dir, ClientCAName: "ca.crt", TLSOpts: []func(*tls.Config){own, servingCopy}})
	servingRun(t, address, s)
	asked := false
	o.note("response without a client certificate", servingGet(address, &tls.Config{GetClientCertificate: func(info *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		asked = len(info.AcceptableCAs) > 0
		return &tls.Certificate{}, nil
	}}))
	o.note("the server names its CAs", asked)
}

func servingSecondManager(t *testing.T, o *outcome) {
	s, address := servingWebhookServer(t, webhook.Options{CertDir: servingFiles(t), TLSOpts: []func(*tls.Config){func(c *tls.Config) { c.NextProtos = nil }}})
	s.Register("/", http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for _, which := range []string{"first", "second"} {
		mgr, err := ctrl.NewManager(rest.CopyConfig(server), ctrl.Options{Metrics: metricsserver.Options{BindAddress: "0"}, WebhookServer: s})
		must(t, err)
		ready := mgr.GetWebhookServer().StartedChecker()
		stop := servingRun(t, address, mgr)
		o.note(which, servingGet(address, &tls.Config{}))
		o.note("ready", ready(nil))
		stop()
		o.note("ready after the stop", ready(nil))
	}
}

func servingMetricsAgain(t *testing.T, o *outcome) {
	address := servingAddress(t)
	s, err := metricsserver.NewServer(metricsserver.Options{BindAddress: address}, server, nil)
	must(t, err)
	for _, path := range []string{"/first", "/second"} {
		o.note("add "+path, s.AddExtraHandler(path, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
		stop := servingRun(t, address, s)
		o.note(path, servingPlain(address+path))
		stop()
	}
}

// servingStop stops a manager during a request for /healthz that runs until its context ends.
func servingStop(listen func(opts *ctrl.Options, address string), add func(mgr manager.Manager, wait func(*http.Request)) error) func(*testing.T, *outcome) {
	return func(t *testing.T, o *outcome) {
		address, began, status := servingAddress(t), make(chan struct{}), make(chan int)
		opts := ctrl.Options{Metrics: metricsserver.Options{BindAddress: "0"}}
		listen(&opts, address)
		mgr, err := ctrl.NewManager(rest.CopyConfig(server), opts)
		must(t, err)
		must(t, add(mgr, func(r *http.Request) { close(began); <-r.Context().Done() }))
		stop := start(t, mgr)
		within(timeout, func() bool { return servingListens(address) })
		startedSoon(t, mgr.Elected())
		go func() { status <- servingPlain(address + "/healthz") }()
		startedSoon(t, began)
		o.note("stop", stop())
		o.note("status", <-status)
	}
}

func servingWebhookStop(t *testing.T, o *outcome) {
	s, address := servingWebhookServer(t, webhook.Options{CertDir: servingFiles(t)})
	began, answered := make(chan struct{}), make(chan string)
	s.Register("/", http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		close(began)
		within(timeout, func() bool { return !servingListens(address) })
		o.note("its context", r.Context().Err())
	}))
	stop := servingRun(t, address, s)
	go func() { answered <- servingGet(address, &tls.Config{}) }()
	startedSoon(t, began)
	stop()
	o.note("answered", <-answered != "none")
}

func servingClosedByProgram(t *testing.T, o *outcome) {
	address := servingAddress(t)
	s, ended := &manager.Server{Server: &http.Server{Addr: address, Handler: http.NotFoundHandler()}}, make(chan error, 1)
	stop := inBackground(t, func(ctx context.Context) error { ended <- s.Start(ctx); return nil })
	within(timeout, func() bool { return servingListens(address) })
	must(t, s.Server.Close())
	time.Sleep(quiet)
	stop()
	o.note("start", <-ended)

	s.Server = &http.Server{Addr: address, Handler: http.NotFoundHandler()}
	servingRun(t, address, s)
	o.note("with a new http.Server", servingPlain(address+"/"))
}

// servingLog records what is written to the standard library's log.
type servingLog struct{ *sequence }

func (l servingLog) Write(line []byte) (int, error) {
	l.add(string(line))
	return len(line), nil
}

func servingHandshakeError(t *testing.T, o *outcome) {
	printed := servingLog{&sequence{}}
	defer stdlog.SetOutput(stdlog.Writer())
	stdlog.SetOutput(printed)
	conn, err := net.Dial("tcp", servingMetrics(t, servingFiles(t), func(*tls.Config) {}))
	must(t, err)
	defer func() { _ = conn.Close() }()
	_, err = conn.Write(bytes.Repeat([]byte{0}, 5))
	must(t, err)
	_, _ = io.Copy(io.Discard, conn) // the server reports the error before it closes the connection
	o.note("printed by package log", strings.Contains(printed.String(), "TLS handshake error"))
}
