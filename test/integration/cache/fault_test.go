// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/rest"
)

// faults is an HTTP transport that can delay and close watches, expire their resource versions, and lose responses to writes.
type faults struct {
	next http.RoundTripper

	mu      sync.Mutex
	held    chan struct{} // nil while watches are not held
	watches map[*heldBody]bool
	expire  int           // the number of watches that will fail because their version is too old
	late    time.Duration // the maximum random delay of each read of a watch
}

func newFaults() *faults { return &faults{watches: map[*heldBody]bool{}} }

// heldWatches returns a config that uses the transport.
func heldWatches(cfg *rest.Config) (*rest.Config, *faults) {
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

// loseAnswer is the context key of requests whose response is lost.
type loseAnswer struct{}

var errLost = errors.New("the response was lost")

func (f *faults) RoundTrip(req *http.Request) (*http.Response, error) {
	watch := strings.Contains(req.URL.RawQuery, "watch=")
	if watch && strings.Contains(req.URL.RawQuery, "resourceVersion=") && !strings.Contains(req.URL.RawQuery, "sendInitialEvents") && f.takeExpiry() {
		body := `{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"Expired","code":410,"message":"too old"}`
		return &http.Response{StatusCode: 410, Header: http.Header{"Content-Type": {"application/json"}},
			Body: io.NopCloser(bytes.NewReader([]byte(body))), Request: req}, nil
	}
	res, err := f.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if req.Method != http.MethodGet && req.Context().Value(loseAnswer{}) != nil {
		_, _ = io.Copy(io.Discard, res.Body)
		_ = res.Body.Close()
		return nil, errLost
	}
	if watch {
		b := &heldBody{ReadCloser: res.Body, faults: f, closed: make(chan struct{})}
		f.mu.Lock()
		f.watches[b] = true
		f.mu.Unlock()
		res.Body = b
	}
	return res, nil
}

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
	f.late = d
}

func (f *faults) release() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.late = 0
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

// heldBody is the response body of a watch.
type heldBody struct {
	io.ReadCloser
	faults *faults
	once   sync.Once
	closed chan struct{}
}

// Read waits before it returns data if watches are held or delayed.
func (b *heldBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.faults.mu.Lock()
	held, late := b.faults.held, b.faults.late
	b.faults.mu.Unlock()
	if late > 0 {
		select {
		case <-time.After(rand.N(late)):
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

func (b *heldBody) Close() error {
	b.once.Do(func() {
		close(b.closed)
		b.faults.mu.Lock()
		delete(b.faults.watches, b)
		b.faults.mu.Unlock()
	})
	return b.ReadCloser.Close()
}
