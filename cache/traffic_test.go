// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
)

// traffic sits between the cache and the test server. It can delay watch events, and it counts the
// responses to list requests. Informers get their initial objects through a watch, so each counted
// list is a live read: a request that the cache sends because its watch is behind.
type traffic struct {
	lag atomic.Int64 // the time.Duration by which each watch event is delayed

	requests atomic.Int64 // successful list requests
	objects  atomic.Int64 // objects in their responses
	bytes    atomic.Int64 // total size of their responses
}

// measure starts to intercept the server's traffic. Call it before the first read opens a watch.
func (r *rig) measure() *traffic {
	tr := &traffic{}
	r.server.Intercept(tr.intercept)
	return tr
}

// startWithUnrelatedObjects starts a cache with the field index "node", and measures its traffic.
// It holds count ConfigMaps, a/unrelated0 and so on, whose label and field "node" are "elsewhere".
func startWithUnrelatedObjects(t *testing.T, opts cache.Options, count int) (*rig, *traffic) {
	r := prepare(t, opts)
	for i := range count {
		r.server.Put(on("a", fmt.Sprint("unrelated", i), "elsewhere"))
	}
	tr := r.measure()
	r.addIndex("node", node)
	r.start()
	return r, tr
}

// delayEvents delays all later events, also those of watches that are already open.
func (tr *traffic) delayEvents(lag time.Duration) { tr.lag.Store(int64(lag)) }

// intercept is a servertest.Hook.
func (tr *traffic) intercept(req *servertest.Request, serve serveFunc) (*http.Response, error) {
	resp, err := serve()
	if err != nil {
		return resp, err
	}

	switch req.Verb {
	case servertest.Watch:
		addLag := func(line []byte) ([]byte, time.Duration) { return line, time.Duration(tr.lag.Load()) }
		resp.Body = relayLines(req.HTTP.Context(), resp.Body, addLag)
	case servertest.List:
		tr.requests.Add(1)
		tr.bytes.Add(resp.ContentLength)
		tr.objects.Add(int64(countObjects(resp)))
	}
	return resp, nil
}

// countObjects returns the number of items in a JSON list, each of which has one UID.
func countObjects(resp *http.Response) int { return bytes.Count(peekBody(resp), []byte(`"uid"`)) }

// peekBody returns the body of a response without consuming it.
func peekBody(resp *http.Response) []byte {
	body, _ := io.ReadAll(resp.Body) // reading from memory cannot fail
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return body
}

// A lineEditor returns what to send in place of a line, and how much later.
type lineEditor func(line []byte) (edited []byte, delay time.Duration)

// relayLines returns a body with the lines of source, each changed and delayed by edit.
func relayLines(ctx context.Context, source io.ReadCloser, edit lineEditor) io.ReadCloser {
	type delayedLine struct {
		text []byte
		due  time.Time
	}
	queue := make(chan delayedLine, 4096)

	// Read ahead, so that each delay counts from the line's arrival and delays do not add up.
	go func() {
		defer close(queue)
		reader := bufio.NewReader(source)
		for {
			line, err := reader.ReadBytes('\n')
			edited, delay := edit(line)
			queue <- delayedLine{text: edited, due: time.Now().Add(delay)}
			if err != nil {
				return
			}
		}
	}()

	// Deliver each line when it is due.
	relayed, writer := io.Pipe()
	go func() {
		for line := range queue {
			select {
			case <-time.After(time.Until(line.due)):
			case <-ctx.Done():
			}
			if _, err := writer.Write(line.text); err != nil {
				_ = source.Close() // the client has hung up, so end the goroutine above
			}
		}
		_ = writer.Close()
	}()
	return relayed
}
