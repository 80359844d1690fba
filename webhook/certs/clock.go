// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"net/http"
	"sync/atomic"
	"time"
)

// clockTolerance is the least difference between two clocks that counts. A Date header has only seconds, and takes time to arrive.
const clockTolerance = time.Minute

// serverClock tells the time of the API server, from the Date header of its responses. The API server verifies the certificate,
// so its clock decides what is valid. Without that header, the time is the local one.
type serverClock struct {
	ahead atomic.Int64 // a time.Duration: how far the API server's clock is ahead of the local one
}

func (c *serverClock) offset() time.Duration { return time.Duration(c.ahead.Load()) }

func (c *serverClock) now() time.Time { return time.Now().Add(c.offset()) }

// wrap returns a transport whose responses set the clock.
func (c *serverClock) wrap(next http.RoundTripper) http.RoundTripper { return &dateReader{next, c} }

type dateReader struct {
	next  http.RoundTripper
	clock *serverClock
}

func (d *dateReader) RoundTrip(req *http.Request) (*http.Response, error) {
	response, err := d.next.RoundTrip(req)
	if err != nil || response.StatusCode >= http.StatusInternalServerError { // such a status can come from a load balancer
		return response, err
	}
	if date, err := http.ParseTime(response.Header.Get("Date")); err == nil {
		d.clock.ahead.Store(int64(time.Until(date).Truncate(clockTolerance)))
	}
	return response, nil
}

// WrappedRoundTripper lets client-go find the transport below.
func (d *dateReader) WrappedRoundTripper() http.RoundTripper { return d.next }
