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

// Late selects how a watch behaves if the server does not send its response headers in time.
type Late bool

const (
	// Fail makes client-go return an error.
	Fail Late = false

	// End makes client-go return a watch that has already ended. A reflector then resumes watching,
	// instead of listing again.
	End Late = true
)

// Client returns an HTTP client for watches that is otherwise like c. Normally c.Timeout covers the
// whole response, and would cut off a healthy watch. In the returned client, it applies only to the
// response headers, so the body that streams the events can stay open indefinitely.
func Client(c *http.Client, late Late) *http.Client {
	if c.Timeout <= 0 {
		return c
	}

	clone := *c
	clone.Timeout = 0
	clone.Transport = &headerTimeout{next: TransportOf{c}, limit: c.Timeout, late: late}
	return &clone
}

// TransportOf is an http.RoundTripper that looks up Client.Transport on every request. Copies of a
// client use it so that they notice if the program later wraps the original's transport, for
// example to add tracing.
type TransportOf struct{ Client *http.Client }

func (t TransportOf) RoundTrip(req *http.Request) (*http.Response, error) {
	return t.WrappedRoundTripper().RoundTrip(req)
}

// WrappedRoundTripper returns the current transport of t.Client.
func (t TransportOf) WrappedRoundTripper() http.RoundTripper {
	return cmp.Or(t.Client.Transport, http.DefaultTransport)
}

// headerTimeout is a transport that cancels a request if its response headers do not arrive within
// limit.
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
		// The context must stay alive for as long as the caller reads the body.
		resp.Body = cancelOnClose{resp.Body, cancel}
		return resp, nil
	}

	cancel()
	if inTime {
		return resp, err
	}
	if hasBody {
		_ = resp.Body.Close() // the response came too late, and its context is cancelled
	}
	return nil, timeoutError{fmt.Errorf("no response within the timeout of %v: %w", t.limit, context.DeadlineExceeded), t.late}
}

// timeoutError is the error for a late response. client-go returns an ended watch if the Timeout
// method reports true, and the error otherwise.
type timeoutError struct {
	error
	late Late
}

func (e timeoutError) Timeout() bool { return e.late == End }
func (e timeoutError) Unwrap() error { return e.error }

// cancelOnClose is a response body that cancels its request's context when closed.
type cancelOnClose struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b cancelOnClose) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}
