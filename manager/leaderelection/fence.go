// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package leaderelection

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/wherry-dev/wherry/internal/watchhttp"
)

// Fence refuses writes to an API server after the leadership has ended. It is
// part of the HTTP transport, so it checks a request when it is really sent:
// after waiting for a rate limiter, and again for each retry.
//
// The term of a request is taken from its context. After [Fence.Guard] was
// called, requests without a term belong to the guarded term. Reads, upgraded
// connections, reviews such as SubjectAccessReview, and events are always
// allowed. The zero value allows everything.
type Fence struct {
	guarded atomic.Pointer[Term]
}

// Guard sets the term for all writes without a term in their context. It stays
// set after it has ended, which is what prevents writes of a former leader.
func (f *Fence) Guard(t *Term) { f.guarded.Store(t) }

// Wrap returns a transport that checks requests and passes them to next. Use it
// with rest.Config.Wrap.
func (f *Fence) Wrap(next http.RoundTripper) http.RoundTripper {
	return &fencedTransport{fence: f, next: next}
}

type fencedTransport struct {
	fence *Fence
	next  http.RoundTripper
}

// WrappedRoundTripper lets client-go find the wrapped transport, for example to
// close idle connections.
func (t *fencedTransport) WrappedRoundTripper() http.RoundTripper {
	if own, ok := t.next.(watchhttp.TransportOf); ok {
		return own.WrappedRoundTripper()
	}
	return t.next
}

func (t *fencedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	term := t.fence.termOf(req)
	if term == nil {
		return t.next.RoundTrip(req)
	}
	ctx, done, err := term.Begin(req.Context())
	if err != nil {
		if req.Body != nil {
			_ = req.Body.Close() // a RoundTripper must close the body also after an error
		}
		return nil, err
	}
	resp, err := t.next.RoundTrip(req.WithContext(ctx))
	if err != nil {
		// Return the cause instead of "context canceled".
		if cause := context.Cause(ctx); cause != nil && req.Context().Err() == nil {
			err = cause
		}
		done()
		return nil, err
	}
	// The write has finished when the response was read. Before that the context must not be cancelled.
	resp.Body = &closeHook{ReadCloser: resp.Body, done: done}
	return resp, nil
}

// termOf returns the term that applies to a request, or nil.
func (f *Fence) termOf(req *http.Request) *Term {
	switch req.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, "":
		return nil
	}
	term := FromContext(req.Context())
	if term == nil {
		term = f.guarded.Load()
	}
	if term == nil || isReview(req.URL.Path) || isEvent(req.URL.Path) || req.Header.Get("Upgrade") != "" {
		return nil
	}
	return term
}

// isReview matches token and access reviews: they are sent with POST but store
// nothing.
func isReview(path string) bool {
	return strings.Contains(path, "/apis/authentication.k8s.io/") || strings.Contains(path, "/apis/authorization.k8s.io/")
}

// isEvent matches requests for Events of both API groups. They are sent after
// the leadership has ended, to report its end.
func isEvent(path string) bool {
	rest, ok := after(path, "/apis/events.k8s.io/")
	if !ok {
		if _, named := after(path, "/apis/"); named {
			return false
		}
		if rest, ok = after(path, "/api/"); !ok {
			return false
		}
	}
	// version / namespaces / NAMESPACE / events [/ NAME]
	part := strings.Split(rest, "/")
	return len(part) >= 4 && part[1] == "namespaces" && part[3] == "events"
}

func after(path, prefix string) (string, bool) {
	_, rest, ok := strings.Cut(path, prefix)
	return rest, ok
}

type closeHook struct {
	io.ReadCloser
	done func()
}

func (c *closeHook) Close() error {
	err := c.ReadCloser.Close()
	c.done()
	return err
}
