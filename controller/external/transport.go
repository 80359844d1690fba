// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

// maxPause is the longest Retry-After that is honored.
const maxPause = time.Hour

var (
	errNoURL     = errors.New("the operator was started without --provider-url")
	errBadURL    = errors.New("--provider-url must look like https://HOST/PATH")
	errPlainHTTP = errors.New("http:// would expose the credentials, so use https:// or pass --provider-allow-http")
)

// A transport implements the safeguards of Session.HTTP, and records what each call has sent.
type transport struct {
	options *Options
	login   digest // identifies the credentials
	hidden  *redactor

	mu   sync.Mutex // a Client may send several requests at once
	sent traffic
}

// traffic describes the requests of one call of a Client.
type traffic struct {
	requests     int           // including those that the transport has refused
	hasSucceeded bool          // one of them has got a status below 300
	pause        time.Duration // the longest delay that the provider has asked for
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	t.note(func(sent *traffic) { sent.requests++ })
	t.hideAuthorization(req)
	if err := t.check(req); err != nil {
		if req.Body != nil {
			_ = req.Body.Close() // a RoundTripper must always close it
		}
		return nil, err
	}

	// With GetBody, Go repeats a creation after an HTTP/2 reset.
	once := *req
	once.GetBody = nil
	res, err := cmp.Or(t.options.Transport, http.DefaultTransport).RoundTrip(&once)
	if err != nil {
		return nil, err
	}

	// Go would follow most redirects with a GET, and report a write that never happened.
	if res.StatusCode/100 == 3 {
		res.Header.Del("Location")
	}

	pause := pauseIn(res)
	if pause > 0 {
		t.options.pauses.Add(t.login, time.Now().Add(pause))
	}
	t.note(func(sent *traffic) {
		sent.hasSucceeded = sent.hasSucceeded || res.StatusCode < http.StatusMultipleChoices
		sent.pause = max(sent.pause, pause)
	})
	return res, nil
}

// check returns an error if req must not be sent.
func (t *transport) check(req *http.Request) error {
	host := req.URL.Hostname()
	isLoopback := host == "localhost" || net.ParseIP(host).IsLoopback()
	switch {
	case req.URL.Scheme != "https" && req.URL.Scheme != "http":
		return fmt.Errorf("%w: %w", errNotSent, errBadURL)
	case req.URL.Scheme == "http" && !isLoopback && !t.options.AllowHTTP:
		return fmt.Errorf("%w: %w", errNotSent, errPlainHTTP)
	}

	// The controller's delay is not enough, because an event can trigger a reconcile at any time, and
	// other objects use the same credentials.
	if end, ok := t.options.pauses.Get(t.login); ok {
		if left := time.Until(end.(time.Time)); left > 0 {
			t.note(func(sent *traffic) { sent.pause = max(sent.pause, left) })
			return &StatusError{Code: http.StatusTooManyRequests, Body: "it has asked for a pause", RetryAfter: left}
		}
	}
	return nil
}

// hideAuthorization redacts the credentials of req, which may be encoded or may not come from the
// Secret at all.
func (t *transport) hideAuthorization(req *http.Request) {
	header := req.Header.Get("Authorization")
	if _, credentials, hasScheme := strings.Cut(header, " "); hasScheme {
		header = credentials
	}
	_, password, _ := req.BasicAuth()
	t.hidden.add(header, password)
}

func (t *transport) note(change func(*traffic)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change(&t.sent)
}

// takeTraffic returns what was sent since it was last called.
func (t *transport) takeTraffic() traffic {
	t.mu.Lock()
	defer t.mu.Unlock()
	sent := t.sent
	t.sent = traffic{}
	return sent
}

// pauseIn returns the delay in a failure's Retry-After, which is a date or a number of seconds.
func pauseIn(res *http.Response) time.Duration {
	if res.StatusCode < http.StatusMultipleChoices {
		return 0
	}

	text := res.Header.Get("Retry-After")
	pause, _ := time.ParseDuration(text + "s") // 0 unless it is a number
	if end, err := http.ParseTime(text); err == nil {
		pause = time.Until(end)
	}
	return min(max(pause, 0), maxPause)
}
