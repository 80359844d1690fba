// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"
)

// splitTimeout returns copies of an HTTP client for single requests and for watches. The timeout is that of the HTTP
// client or else that of the config. It limits a single request as a whole, but only the opening of a watch.
func splitTimeout(original *http.Client, ofConfig time.Duration) (single, watches *http.Client) {
	single, watches = new(*original), new(*original)
	single.Timeout, watches.Timeout = cmp.Or(original.Timeout, max(ofConfig, 0)), 0
	if single.Timeout > 0 {
		limited := headerTimeout{next: original.Transport, limit: single.Timeout}
		if limited.next == nil {
			limited.next = http.DefaultTransport
		}
		watches.Transport = limited
	}
	return single, watches
}

// headerTimeout limits the wait for the header of a response, but not for its body.
type headerTimeout struct {
	next  http.RoundTripper
	limit time.Duration
}

func (h headerTimeout) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(req.Context())
	timer := time.AfterFunc(h.limit, cancel)
	res, err := h.next.RoundTrip(req.WithContext(ctx))
	inTime, hasBody := timer.Stop(), err == nil && res != nil && res.Body != nil
	if inTime && hasBody {
		res.Body = cancellingBody{res.Body, cancel}
		return res, nil
	}
	cancel()
	if inTime {
		return res, err
	}
	if hasBody {
		_ = res.Body.Close()
	}
	// Wrapped, because client-go answers an error that is itself a timeout with an empty watch.
	return nil, fmt.Errorf("no response within the timeout of %v: %w", h.limit, context.DeadlineExceeded)
}

// cancellingBody releases the context of its request when it is closed.
type cancellingBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b cancellingBody) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}
