// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/rest"
)

// faults is an HTTP transport that can delay and close watches, expire their resource versions, and
// lose responses to writes.
type faults struct {
	next http.RoundTripper

	mu       sync.Mutex
	held     chan struct{}       // closed by release; nil while watches are not held
	watches  map[*watchBody]bool // the open ones
	expire   int                 // the number of watches that will fail because their version is too old
	maxDelay time.Duration       // the maximum random delay of each read of a watch
}

func newFaults() *faults { return &faults{watches: map[*watchBody]bool{}} }

// withFaults returns a copy of cfg whose requests pass through a new faults. That does nothing
// until one of its methods is called.
func withFaults(cfg *rest.Config) (*rest.Config, *faults) {
	f := newFaults()
	out := rest.CopyConfig(cfg)
	out.QPS = -1
	out.Wrap(f.wrap)
	return out, f
}

func (f *faults) wrap(next http.RoundTripper) http.RoundTripper {
	f.next = next
	return f
}

// loseResponse is the context key of requests whose response is lost.
type loseResponse struct{}

var errLost = errors.New("the response was lost")

func (f *faults) RoundTrip(req *http.Request) (*http.Response, error) {
	query := req.URL.RawQuery
	isWatch := strings.Contains(query, "watch=")
	resumes := strings.Contains(query, "resourceVersion=") && !strings.Contains(query, "sendInitialEvents")
	if isWatch && resumes && f.takeExpiry() {
		return expiredResponse(req), nil
	}

	res, err := f.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}

	// The server has handled the write, but the client does not learn that.
	if req.Method != http.MethodGet && req.Context().Value(loseResponse{}) != nil {
		_, _ = io.Copy(io.Discard, res.Body)
		_ = res.Body.Close()
		return nil, errLost
	}

	if isWatch {
		b := &watchBody{ReadCloser: res.Body, faults: f, closed: make(chan struct{})}
		f.mu.Lock()
		f.watches[b] = true
		f.mu.Unlock()
		res.Body = b
	}
	return res, nil
}

// expiredResponse is how a server refuses a watch whose resource version is too old.
func expiredResponse(req *http.Request) *http.Response {
	const body = `{"kind":"Status","apiVersion":"v1","status":"Failure",
		"reason":"Expired","code":410,"message":"too old"}`
	return &http.Response{
		StatusCode: http.StatusGone,
		Header:     http.Header{"Content-Type": {"application/json"}},
		Body:       io.NopCloser(strings.NewReader(body)),
		Request:    req,
	}
}

// takeExpiry reports whether the next watch must fail as expired, and counts it if so.
func (f *faults) takeExpiry() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.expire == 0 {
		return false
	}
	f.expire--
	return true
}

// hold stops all events of watches until release is called.
func (f *faults) hold() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.held == nil {
		f.held = make(chan struct{})
	}
}

// lag delays each watch by a random time of up to d, so that they get events at different times.
func (f *faults) lag(d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.maxDelay = d
}

// release undoes hold and lag.
func (f *faults) release() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.maxDelay = 0
	if f.held != nil {
		close(f.held)
		f.held = nil
	}
}

// cut closes all watches. If expire is true, their kinds must be listed again.
func (f *faults) cut(expire bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if expire {
		f.expire = len(f.watches)
	}
	for b := range f.watches {
		go func() { _ = b.Close() }()
	}
}

// watchBody is the response body of a watch.
type watchBody struct {
	io.ReadCloser
	faults *faults
	once   sync.Once
	closed chan struct{}
}

// Read waits before it returns data if watches are held or delayed.
func (b *watchBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.faults.mu.Lock()
	held, maxDelay := b.faults.held, b.faults.maxDelay
	b.faults.mu.Unlock()

	if maxDelay > 0 {
		select {
		case <-time.After(rand.N(maxDelay)):
		case <-b.closed:
			return 0, io.ErrUnexpectedEOF
		}
	}
	if held != nil {
		select {
		case <-held:
		case <-b.closed:
			return 0, io.ErrUnexpectedEOF
		}
	}
	return n, err
}

func (b *watchBody) Close() error {
	b.once.Do(func() {
		close(b.closed)
		b.faults.mu.Lock()
		delete(b.faults.watches, b)
		b.faults.mu.Unlock()
	})
	return b.ReadCloser.Close()
}
