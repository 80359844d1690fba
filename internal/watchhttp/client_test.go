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
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// transport answers after a delay, even if the request is cancelled. It is also the body of its response.
type transport struct {
	io.Reader
	delay  time.Duration
	err    error
	ctx    context.Context
	closed bool
}

func (tr *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	tr.ctx = req.Context()
	time.Sleep(tr.delay)
	if tr.err != nil {
		return nil, tr.err
	}
	return &http.Response{Body: tr}, nil
}

func (tr *transport) Close() error {
	tr.closed = true
	return io.ErrClosedPipe
}

func (tr *transport) get(late Late) (*http.Response, error) {
	return Client(&http.Client{Transport: tr, Timeout: time.Second}, late).Get("http://127.0.0.1")
}

func TestRequestLastsUntilItsBodyIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := &transport{delay: time.Second - 1}
		resp, err := tr.get(Fail)
		time.Sleep(time.Hour)
		if err != nil || tr.ctx.Err() != nil {
			t.Fatal(err, tr.ctx.Err())
		}
		err = resp.Body.Close()
		if !errors.Is(err, io.ErrClosedPipe) || tr.ctx.Err() == nil {
			t.Errorf("Close returns %v, and the context has %v", err, tr.ctx.Err())
		}
	})
}

func TestLateResponseIsClosed(t *testing.T) {
	for _, late := range []Late{Fail, End} {
		synctest.Test(t, func(t *testing.T) {
			tr := &transport{delay: time.Second + 1}
			_, err := tr.get(late)
			if !errors.Is(err, context.DeadlineExceeded) || os.IsTimeout(err) != (late == End) || !tr.closed {
				t.Errorf("End is %t: got %#v, and closed is %t", late, err, tr.closed)
			}
		})
	}
}

func TestEarlyErrorIsReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := &transport{err: io.EOF}
		_, err := tr.get(End)
		if !errors.Is(err, io.EOF) || tr.ctx.Err() == nil {
			t.Errorf("got %v, and the context has %v", err, tr.ctx.Err())
		}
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
	if err != nil || resp.StatusCode != http.StatusNotFound || original.Timeout != time.Hour || original.Transport != nil {
		t.Errorf("got %s and %v, and the client is now %+v", resp.Status, err, original)
	}
}
