// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package watchhttp

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"
)

// Client returns a client like c whose Timeout limits only the wait for a response, not the reading of its body.
func Client(c *http.Client) *http.Client {
	if c.Timeout <= 0 {
		return c
	}
	spared := *c
	spared.Timeout = 0
	spared.Transport = &headerTimeout{next: cmp.Or(c.Transport, http.DefaultTransport), limit: c.Timeout}
	return &spared
}

// headerTimeout ends a request whose response does not begin in time.
type headerTimeout struct {
	next  http.RoundTripper
	limit time.Duration
}

func (t *headerTimeout) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(req.Context())
	timer := time.AfterFunc(t.limit, cancel)
	resp, err := t.next.RoundTrip(req.WithContext(ctx))
	if inTime := timer.Stop(); !inTime {
		if err == nil {
			_ = resp.Body.Close() // it is cancelled already
		}
		return nil, timeoutError{fmt.Errorf("no response within %s: %w", t.limit, os.ErrDeadlineExceeded)}
	}
	if err != nil {
		cancel()
		return nil, err
	}
	resp.Body = cancelOnClose{resp.Body, cancel}
	return resp, nil
}

// timeoutError is what client-go takes for a timeout, after which it resumes a watch instead of listing again.
type timeoutError struct{ error }

func (timeoutError) Timeout() bool   { return true }
func (e timeoutError) Unwrap() error { return e.error }

type cancelOnClose struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b cancelOnClose) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}
