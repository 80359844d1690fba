// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"net/http"
	"sync/atomic"
	"time"
)

// clockTolerance is the smallest difference between the local clock and the API server's that we
// take into account. Differences are truncated to a multiple of it, because a Date header is only
// accurate to the second and takes time to arrive.
const clockTolerance = time.Minute

// A serverClock estimates the API server's time from the Date headers of its responses. That is the
// clock that matters, because it is the API server that verifies the webhook certificate. Until the
// first Date header arrives, a serverClock reports the local time.
type serverClock struct {
	ahead atomic.Int64 // a time.Duration: how far the API server's clock is ahead of the local one
}

func (c *serverClock) offset() time.Duration { return time.Duration(c.ahead.Load()) }

func (c *serverClock) now() time.Time { return time.Now().Add(c.offset()) }

// wrap returns a transport that sets the clock from the responses it receives.
func (c *serverClock) wrap(next http.RoundTripper) http.RoundTripper { return &dateReader{next, c} }

// dateReader is an http.RoundTripper that updates clock from the Date header of each response.
type dateReader struct {
	next  http.RoundTripper
	clock *serverClock
}

func (d *dateReader) RoundTrip(req *http.Request) (*http.Response, error) {
	response, err := d.next.RoundTrip(req)
	// Ignore the date of a 5xx response, which may come from a load balancer.
	if err != nil || response.StatusCode >= http.StatusInternalServerError {
		return response, err
	}

	if date, err := http.ParseTime(response.Header.Get("Date")); err == nil {
		d.clock.ahead.Store(int64(time.Until(date).Truncate(clockTolerance)))
	}
	return response, nil
}

// WrappedRoundTripper lets client-go find the underlying transport.
func (d *dateReader) WrappedRoundTripper() http.RoundTripper { return d.next }
