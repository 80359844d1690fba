// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"context"
	"fmt"
	"io"
	"net/http/httptrace"
	"time"
)

const (
	// connectLimit is the timeout for connecting, including any proxy tunnel and the TLS handshake. It
	// is short so that an offline machine quickly falls back on building the binary.
	connectLimit = 10 * time.Second
	// stallLimit is how long a connection may be silent. It is generous because a virus-scanning proxy
	// sends nothing until it has the whole file.
	stallLimit = time.Minute
	// tellSilenceAfter is how long a connection may be silent before the user is told about it.
	tellSilenceAfter = 10 * time.Second
)

var (
	errNoConnection = fmt.Errorf("no connection within %v", connectLimit)
	errStalled      = fmt.Errorf("nothing was received for %v", stallLimit)
)

// An activity is an event in a download: the request has started connecting, has connected, or has
// received data.
type activity struct {
	connected bool // false while the request waits for a connection
	bytes     int  // received since the previous activity
}

// watchSilence keeps a download from hanging unnoticed. It follows the download's activities until
// ctx is done, and writes occasional messages for the user to progress. It returns an error if
// connecting takes longer than connectLimit or the connection is silent for stallLimit.
func watchSilence(ctx context.Context, activities <-chan activity, progress io.Writer) error {
	var received int64
	reportedAt := time.Now()

	// limit is how long to wait for the next activity, and timeoutErr is returned if none comes. If
	// timeoutErr is nil, the user gets a notice instead, and the wait continues up to stallLimit.
	limit, timeoutErr := connectLimit, errNoConnection

	for {
		select {
		case <-ctx.Done():
			return nil

		case a := <-activities:
			limit, timeoutErr = connectLimit, errNoConnection
			if a.connected {
				limit, timeoutErr = tellSilenceAfter, nil
			}

			received += int64(a.bytes)
			if a.bytes > 0 && time.Since(reportedAt) >= tellEvery {
				reportedAt = time.Now()
				_, _ = fmt.Fprintf(progress, "downloading the API server program: %d MB so far\n", received>>20)
			}

		case <-time.After(limit):
			if timeoutErr != nil {
				return timeoutErr
			}
			limit, timeoutErr = stallLimit-tellSilenceAfter, errStalled
			_, _ = fmt.Fprintf(progress, "downloading the API server program: connected, but no data received; "+
				"waiting %v more, because a proxy may be scanning the file\n", limit)
		}
	}
}

// traceConnections returns a context whose HTTP requests call report when they start connecting and
// again once connected. A redirect can make this happen more than once, because it needs a new
// connection, possibly to an unreachable host.
func traceConnections(ctx context.Context, report func(activity)) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { report(activity{connected: false}) },
		GotConn: func(httptrace.GotConnInfo) { report(activity{connected: true}) },
	})
}

// A reportingReader wraps a response body, and reports each read that returns data.
type reportingReader struct {
	io.Reader
	report func(activity)
}

func (r reportingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if n > 0 {
		r.report(activity{connected: true, bytes: n})
	}
	return n, err
}
