// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package watchhttp

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Client adapts an http.Client for watches: its Timeout then limits only the wait for the response
// headers, and the body may stream for any time.

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const clientTimeout = time.Second

// fakeTransport responds after a delay, even if the request has been cancelled.
type fakeTransport struct {
	delay      time.Duration
	err        error // if set, returned instead of a response
	body       fakeBody
	requestCtx context.Context // of the last request
}

func (f *fakeTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	f.requestCtx = req.Context()
	time.Sleep(f.delay)
	if f.err != nil {
		return nil, f.err
	}
	return &http.Response{Body: &f.body}, nil
}

// fakeBody records a call of Close, and returns errFromClose.
type fakeBody struct {
	io.Reader
	closed bool
}

var errFromClose = errors.New("error of the body's Close")

func (b *fakeBody) Close() error {
	b.closed = true
	return errFromClose
}

// getThrough sends a request to transport, with an adapted client that has clientTimeout.
func getThrough(transport *fakeTransport, late Late) (*http.Response, error) {
	original := &http.Client{Transport: transport, Timeout: clientTimeout}
	return Client(original, late).Get("http://127.0.0.1")
}

func TestRequestLastsUntilItsBodyIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := &fakeTransport{delay: clientTimeout - time.Nanosecond}
		resp, err := getThrough(transport, Fail)
		if err != nil {
			t.Fatal(err)
		}

		time.Sleep(time.Hour)
		expect.ErrorIs(t, "context long after the timeout", transport.requestCtx.Err(), nil)

		expect.ErrorIs(t, "Close", resp.Body.Close(), errFromClose)
		expect.ErrorIs(t, "context after Close", transport.requestCtx.Err(), context.Canceled)
	})
}

// A late response becomes an error. client-go turns an error that reports a timeout into an ended
// watch, and returns any other. The Late argument chooses between the two.
func TestLateResponseIsClosed(t *testing.T) {
	tests := map[string]struct {
		late        Late
		wantTimeout bool
	}{
		"Fail": {late: Fail, wantTimeout: false},
		"End":  {late: End, wantTimeout: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				transport := &fakeTransport{delay: clientTimeout + time.Nanosecond}

				_, err := getThrough(transport, tc.late)

				expect.ErrorIs(t, "request", err, context.DeadlineExceeded)
				expect.Equal(t, "os.IsTimeout", os.IsTimeout(err), tc.wantTimeout)
				expect.Equal(t, "the body is closed", transport.body.closed, true)
			})
		})
	}
}

// An error before the timeout reaches the caller, and the request's context is cancelled.
func TestEarlyErrorIsReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := &fakeTransport{err: io.EOF}

		_, err := getThrough(transport, End)

		expect.ErrorIs(t, "request", err, io.EOF)
		expect.ErrorIs(t, "context of the request", transport.requestCtx.Err(), context.Canceled)
	})
}

func TestClientNeedsNoTransportAndIsNotChanged(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	original := &http.Client{Timeout: time.Hour}
	resp, err := Client(original, Fail).Get(server.URL)
	if err != nil {
		t.Fatal(err)
	}

	err = resp.Body.Close()

	expect.ErrorIs(t, "Close", err, nil)
	expect.Equal(t, "status code", resp.StatusCode, http.StatusNotFound)
	expect.Equal(t, "the caller's client", original, &http.Client{Timeout: time.Hour})
}
