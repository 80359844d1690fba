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
	// connectLimit is the time for a connection, with the proxy's tunnel and the TLS handshake. It is
	// short, so that a machine without a network soon begins to compile.
	connectLimit = 10 * time.Second
	// stallLimit is how long a connection may be silent. A proxy that scans for viruses sends
	// nothing until it has the whole file.
	stallLimit = time.Minute
	// tellSilenceAfter is when a download says that it waits.
	tellSilenceAfter = 10 * time.Second
)

var (
	errNoConnection = fmt.Errorf("no connection within %v", connectLimit)
	errStalled      = fmt.Errorf("nothing was received for %v", stallLimit)
)

// activity is a sign that a download advances.
type activity struct {
	connected bool
	bytes     int
}

// watchSilence reports the progress of a download until ctx ends. It returns an error if the next
// activity takes too long.
func watchSilence(ctx context.Context, activities <-chan activity, progress io.Writer) error {
	var received int64
	told := time.Now()
	limit, failure := connectLimit, errNoConnection

	for {
		select {
		case <-ctx.Done():
			return nil

		case a := <-activities:
			limit, failure = connectLimit, errNoConnection
			if a.connected {
				limit, failure = tellSilenceAfter, nil
			}
			received += int64(a.bytes)
			if a.bytes > 0 && time.Since(told) >= tellEvery {
				told = time.Now()
				_, _ = fmt.Fprintf(progress, "downloading the API server program: %d MB so far\n", received>>20)
			}

		case <-time.After(limit):
			if failure != nil {
				return failure
			}
			limit, failure = stallLimit-tellSilenceAfter, errStalled
			_, _ = fmt.Fprintf(progress, "downloading the API server program: connected, but nothing arrives; "+
				"waiting %v more, because a proxy may be scanning the file\n", limit)
		}
	}
}

// traceConnections returns a context whose requests report each connection that they wait for and
// get. A redirect needs a new one, to a host that may be out of reach.
func traceConnections(ctx context.Context, report func(activity)) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { report(activity{connected: false}) },
		GotConn: func(httptrace.GotConnInfo) { report(activity{connected: true}) },
	})
}

// reportingReader is the body of an answer. It reports whatever arrives.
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
