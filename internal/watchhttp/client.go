// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package watchhttp

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"
)

// Late says what client-go does with a watch whose response does not begin in time.
type Late bool

const (
	// Fail returns an error.
	Fail Late = false
	// End returns a watch that has ended, so that a reflector resumes it instead of listing again.
	End Late = true
)

// Client returns a client like c whose Timeout limits only the wait for a response, not the reading of its body.
func Client(c *http.Client, late Late) *http.Client {
	if c.Timeout <= 0 {
		return c
	}
	spared := *c
	spared.Timeout = 0
	spared.Transport = &headerTimeout{next: TransportOf{c}, limit: c.Timeout, late: late}
	return &spared
}

// TransportOf sends each request through the transport that Client has at that time. Copies of a
// client use it, because programs wrap the original's transport later, for example for tracing.
type TransportOf struct{ Client *http.Client }

func (t TransportOf) RoundTrip(req *http.Request) (*http.Response, error) {
	return t.WrappedRoundTripper().RoundTrip(req)
}

// WrappedRoundTripper returns that transport.
func (t TransportOf) WrappedRoundTripper() http.RoundTripper {
	return cmp.Or(t.Client.Transport, http.DefaultTransport)
}

// headerTimeout ends a request whose response does not begin in time.
type headerTimeout struct {
	next  http.RoundTripper
	limit time.Duration
	late  Late
}

func (t *headerTimeout) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(req.Context())
	timer := time.AfterFunc(t.limit, cancel)
	resp, err := t.next.RoundTrip(req.WithContext(ctx))
	inTime, hasBody := timer.Stop(), err == nil && resp != nil && resp.Body != nil
	if inTime && hasBody {
		resp.Body = cancelOnClose{resp.Body, cancel}
		return resp, nil
	}
	cancel()
	if inTime {
		return resp, err
	}
	if hasBody {
		_ = resp.Body.Close() // it is cancelled already
	}
	return nil, timeoutError{fmt.Errorf("no response within the timeout of %v: %w", t.limit, context.DeadlineExceeded), t.late}
}

// timeoutError tells client-go by its method Timeout what to do.
type timeoutError struct {
	error
	late Late
}

func (e timeoutError) Timeout() bool { return e.late == End }
func (e timeoutError) Unwrap() error { return e.error }

type cancelOnClose struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b cancelOnClose) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}
