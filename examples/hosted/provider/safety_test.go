// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/examples/hosted/provider"
)

func TestErrorsHideTheToken(t *testing.T) {
	const token = "s3cret+/&"
	c := clientOf(func(w http.ResponseWriter, _ *http.Request) {
		text := token + " " + url.QueryEscape(token) + ` s3cret+/\u0026`
		http.Error(w, text, http.StatusUnauthorized)
	})

	_, err := c.Account([]byte(token)).Find(t.Context(), "db")

	if err == nil || strings.Contains(err.Error(), "s3cret") {
		t.Errorf("got %v, want an error without the token", err)
	}
}

// A URL that can never work, or that would expose the token, is no outage.
func TestBadURLNeedsAPerson(t *testing.T) {
	for _, tc := range []struct {
		url                 string
		allowHTTP, wantSent bool
	}{
		{url: "provider.test"},
		{url: "ftp://provider.test", allowHTTP: true},
		{url: "http://provider.test"},
		{url: "http://provider.test", allowHTTP: true, wantSent: true},
		{url: "http://[::1]:80", wantSent: true},
	} {
		sent := false
		c := clientOf(func(http.ResponseWriter, *http.Request) { sent = true })
		c.URL, c.AllowHTTP = tc.url, tc.allowHTTP

		err := c.Account([]byte("token")).Delete(t.Context(), "1")

		if sent != tc.wantSent || provider.NeedsPerson(err) == tc.wantSent {
			t.Errorf("%+v: sent is %t, with the error %v", tc, sent, err)
		}
	}
}

func TestUntrustedCertificateNeedsAPerson(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	c := &provider.Client{URL: server.URL, HTTP: &http.Client{}}

	_, err := c.Account([]byte("token")).Find(t.Context(), "db")

	if !provider.NeedsPerson(err) {
		t.Errorf("got %v, want an error that needs a person", err)
	}
}

func TestMatchWithoutAnIDIsAnError(t *testing.T) {
	for _, id := range []string{"", ".", ".."} {
		c := clientOf(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintf(w, `[{"id":%q,"name":"db"}]`, id)
		})

		found, err := c.Account(nil).Find(t.Context(), "db")

		if found != nil || err == nil {
			t.Errorf("ID %q: got %v and %v, want only an error", id, found, err)
		}
	}
}

// The provider may have acted on a request that it resets, so a creation must not be repeated.
func TestCreationIsSentOnceAfterAReset(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var requests atomic.Int32
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			serving.Go(func() { resetEachStream(conn, &requests) })
		}
	})

	transport := &http.Transport{Protocols: &http.Protocols{}}
	transport.Protocols.SetUnencryptedHTTP2(true)
	c := &provider.Client{
		URL:  "http://" + listener.Addr().String(),
		HTTP: &http.Client{Transport: transport},
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()

	err = c.Account([]byte("token")).Create(ctx, provider.Database{Name: "db"})

	_ = listener.Close()
	serving.Wait()
	if got := requests.Load(); got != 1 || err == nil || provider.DidNothing(err) {
		t.Errorf("got %d requests and %v, want one, and an error that proves nothing", got, err)
	}
}

// resetEachStream serves HTTP/2 on conn, and answers each request with a PROTOCOL_ERROR.
func resetEachStream(conn net.Conn, requests *atomic.Int32) {
	const headersFrame, resetFrame, settingsFrame, protocolError = 1, 3, 4, 1
	defer func() { _ = conn.Close() }()

	// After an error, the next read fails too.
	_ = conn.SetReadDeadline(time.Now().Add(10 * time.Second))
	in := bufio.NewReader(conn)
	_, _ = in.Discard(len("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"))
	_, _ = conn.Write([]byte{0, 0, 0, settingsFrame, 0, 0, 0, 0, 0})
	for {
		var header [9]byte // length (3 bytes), type, flags, stream (4 bytes)
		if _, err := io.ReadFull(in, header[:]); err != nil {
			return
		}
		_, _ = in.Discard(int(header[1])<<8 | int(header[2]))

		if header[3] == headersFrame {
			requests.Add(1)
			reset := append([]byte{0, 0, 4, resetFrame, 0}, header[5:]...)
			_, _ = conn.Write(append(reset, 0, 0, 0, protocolError))
			_ = conn.SetReadDeadline(time.Now().Add(time.Second))
		}
	}
}
