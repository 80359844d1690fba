// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/client/log"
)

func TestServer(t *testing.T) {
	for _, c := range []struct {
		name         string
		timeout      *time.Duration
		takes, stops time.Duration
		cut          bool
	}{
		{"nothing under way", nil, 0, 0, false},
		{"without limit", nil, time.Hour, time.Hour, false},
		{"in time", new(time.Minute), 30 * time.Second, 30 * time.Second, false},
		{"too slow", new(time.Minute), time.Hour, time.Minute, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newMemListener()
				seen := make(chan context.Context, 1)
				s := &Server{Name: "x", Listener: l, ShutdownTimeout: c.timeout, Server: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
					seen <- req.Context()
					select {
					case <-time.After(c.takes):
						_, _ = io.WriteString(w, "done")
					case <-req.Context().Done():
					}
				})}}
				ctx, cancel := context.WithCancel(log.IntoContext(t.Context(), logr.Discard()))
				ended := make(chan error, 1)
				go func() { ended <- s.Start(ctx) }()
				asked := make(chan bool, 1)
				if c.takes > 0 {
					go func() { asked <- ask(l) == "done" }()
				} else if ask(l) != "done" {
					t.Error("no answer")
				}
				if _, err := logr.FromContext(<-seen); err != nil {
					t.Errorf("no logger in a request: %v", err)
				}
				synctest.Wait()
				cancel()
				began := time.Now()
				err := <-ended
				within(t, "stopped", time.Since(began), c.stops, c.stops+time.Second)
				if (err != nil) != c.cut || c.cut && !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("Start: %v", err)
				}
				if c.takes > 0 && <-asked == c.cut {
					t.Error("the request under way ended otherwise")
				}
				if !l.isClosed() {
					t.Error("the listener is open")
				}
				if err := s.Start(t.Context()); err == nil {
					t.Error("served twice")
				}
			})
		})
	}
}

// ask sends a request on a new connection and returns the response or the
// error.
func ask(l *memListener) string {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		l.conns <- server
		return client, nil
	}}
	resp, err := (&http.Client{Transport: transport}).Get("http://x/")
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	return string(b)
}

func TestServerThatCannotListen(t *testing.T) {
	s := &Server{Server: &http.Server{Addr: "no such address"}}
	if err := s.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "no such address") {
		t.Errorf("Start: %v", err)
	}
	l := newMemListener()
	_ = l.Close()
	if err := (&Server{Server: &http.Server{}, Listener: l}).Start(t.Context()); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Start: %v", err)
	}
}

func TestServerStage(t *testing.T) {
	for s, want := range map[*Server]stage{{}: stageHTTP, {OnlyServeWhenLeader: true}: stageElected} {
		if got := stageOf(s); got != want {
			t.Errorf("only when leader %v: stage %d, want %d", s.OnlyServeWhenLeader, got, want)
		}
	}
}

func TestServerUsesTLSWithACertificate(t *testing.T) {
	issuer := httptest.NewTLSServer(nil) // for its certificate and its client
	defer issuer.Close()
	fixed := &tls.Config{Certificates: issuer.TLS.Certificates}
	perClient := &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return fixed, nil }}
	own, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	for name, c := range map[string]struct {
		config   *tls.Config
		listener net.Listener
		scheme   string
	}{
		"no TLSConfig":       {nil, nil, "http"},
		"no certificate":     {&tls.Config{}, nil, "http"},
		"a Listener":         {fixed.Clone(), own, "http"},
		"Certificates":       {fixed.Clone(), nil, "https"},
		"GetConfigForClient": {perClient, nil, "https"},
	} {
		logger, logged := logTo()
		ctx, cancel := context.WithTimeout(log.IntoContext(t.Context(), logger), time.Minute)
		s := &Server{Listener: c.listener, Server: &http.Server{Addr: "127.0.0.1:0", TLSConfig: c.config, Handler: http.NotFoundHandler()}}
		var got string
		var asking sync.WaitGroup
		s.Server.BaseContext = func(l net.Listener) context.Context {
			asking.Go(func() {
				defer cancel()
				resp, err := issuer.Client().Head(c.scheme + "://" + l.Addr().String())
				got = text(err)
				if err == nil {
					got = resp.Status + text(resp.Body.Close())
				}
			})
			return t.Context()
		}
		err := s.Start(ctx)
		asking.Wait()
		if err != nil || got != "404 Not Found" || strings.Contains(logged(), "plain HTTP") != (name == "no certificate") {
			t.Errorf("%s: got %q and %v, and logged:\n%s", name, got, err, logged())
		}
	}
}

func TestServerThatTheProgramClosesIsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{}
		for range 2 { // with a new http.Server, it can start again
			s.Server, s.Listener = &http.Server{}, newMemListener()
			must(t, s.Server.Close())
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			must(t, s.Start(ctx))
			within(t, "returned", time.Since(began), time.Minute, time.Minute)
		}
	})
}

func TestFailingListenerEndsOpenConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newMemListener()
		hangs := http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
			_ = l.Close()
			<-req.Context().Done()
		})
		answer := make(chan string)
		go func() { answer <- ask(l) }()
		contains(t, text((&Server{Server: &http.Server{Handler: hangs}, Listener: l}).Start(t.Context())), "serve at memory")
		contains(t, <-answer, "EOF")
	})
}
