// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/wherry-dev/wherry/client/servertest"
)

// traffic delays the events of watches, and counts the answers to lists. Informers stream theirs, so these are live reads.
type traffic struct {
	lag                      atomic.Int64 // a time.Duration
	requests, objects, bytes atomic.Int64
}

// measure must be called before the first read.
func (r *rig) measure() *traffic {
	tr := &traffic{}
	r.server.Intercept(tr.intercept)
	return tr
}

func (tr *traffic) delayEvents(d time.Duration) { tr.lag.Store(int64(d)) }

func (tr *traffic) intercept(req *servertest.Request, serve serveFunc) (*http.Response, error) {
	answer, err := serve()
	switch {
	case err != nil:
	case req.Verb == servertest.Watch:
		answer.Body = relay(req.HTTP.Context(), answer.Body, func(line []byte) ([]byte, time.Duration) { return line, time.Duration(tr.lag.Load()) })
	case req.Verb == servertest.List:
		tr.requests.Add(1)
		tr.bytes.Add(answer.ContentLength)
		tr.objects.Add(int64(bytes.Count(peek(answer), []byte(`"uid"`))))
	}
	return answer, err
}

// peek returns the body of an answer, and leaves it there.
func peek(answer *http.Response) []byte {
	body, _ := io.ReadAll(answer.Body) // it is in memory
	answer.Body = io.NopCloser(bytes.NewReader(body))
	return body
}

// relay returns a body with the lines of another, each changed and delayed by edit. Delays do not add up.
func relay(ctx context.Context, body io.ReadCloser, edit func(line []byte) ([]byte, time.Duration)) io.ReadCloser {
	type delayed struct {
		line []byte
		due  time.Time
	}
	lines := make(chan delayed, 4096)
	out, in := io.Pipe()
	go func() {
		defer close(lines)
		for reader := bufio.NewReader(body); ; {
			line, err := reader.ReadBytes('\n')
			line, delay := edit(line)
			lines <- delayed{line, time.Now().Add(delay)}
			if err != nil {
				return
			}
		}
	}()
	go func() {
		for next := range lines {
			select {
			case <-time.After(time.Until(next.due)):
			case <-ctx.Done():
			}
			if _, err := in.Write(next.line); err != nil {
				_ = body.Close()
			}
		}
		_ = in.Close()
	}()
	return out
}
