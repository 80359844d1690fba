// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/examples/hosted/provider"
)

// transport is an http.RoundTripper that calls a function instead of using the network.
type transport func(*http.Request) *http.Response

func (f transport) RoundTrip(req *http.Request) (*http.Response, error) { return f(req), nil }

// clientWith returns a client that gets its responses from f.
func clientWith(f transport) *provider.Client {
	return &provider.Client{URL: "https://provider.test", HTTP: &http.Client{Transport: f}}
}

// clientOf returns a client whose requests go straight to an HTTP handler.
func clientOf(handle http.HandlerFunc) *provider.Client {
	return clientWith(func(req *http.Request) *http.Response {
		recorder := httptest.NewRecorder()
		handle(recorder, req)
		return recorder.Result()
	})
}

// The operator decides by DidNothing whether it may repeat a creation at once, and by NeedsPerson
// whether the object is Stalled. Both must work for each call, also on a wrapped error.
func TestEachCallReturnsWhatAStatusMeans(t *testing.T) {
	type meaning struct{ didNothing, needsPerson bool }
	for status, want := range map[int]meaning{
		300: {didNothing: true, needsPerson: false},
		400: {didNothing: true, needsPerson: true},
		401: {didNothing: true, needsPerson: true},
		403: {didNothing: true, needsPerson: true},
		404: {didNothing: true, needsPerson: false},
		408: {didNothing: false, needsPerson: false},
		409: {didNothing: false, needsPerson: true},
		429: {didNothing: true, needsPerson: false},
		500: {didNothing: false, needsPerson: false},
		504: {didNothing: false, needsPerson: false},
	} {
		ctx := t.Context()
		reject := func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "no", status) }
		account := clientOf(reject).Account(nil)

		_, findErr := account.Find(ctx, "db")
		createErr := account.Create(ctx, provider.Database{})
		updateErr := account.Update(ctx, "1", provider.Database{})
		deleteErr := account.Delete(ctx, "1")

		for i, err := range []error{findErr, createErr, updateErr, deleteErr} {
			err = fmt.Errorf("wrapped: %w", err)
			got := meaning{provider.DidNothing(err), provider.NeedsPerson(err)}
			if got != want || !strings.HasSuffix(err.Error(), fmt.Sprint(status, ": no")) {
				t.Errorf("call %d, status %d: got %v, which means %+v; want %+v",
					i, status, err, got, want)
			}
		}
	}
}

// brokenBody is the body of a response whose connection breaks. It records whether it was closed.
type brokenBody struct{ closed bool }

func (*brokenBody) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

func (b *brokenBody) Close() error {
	b.closed = true
	return nil
}

// If the body cannot be read, the client must draw no conclusion from the status code.
func TestBrokenAnswerProvesNothing(t *testing.T) {
	for _, status := range []int{http.StatusOK, http.StatusBadRequest} {
		body := &brokenBody{}
		c := clientWith(func(*http.Request) *http.Response {
			return &http.Response{StatusCode: status, Body: body}
		})

		err := c.Account(nil).Delete(t.Context(), "1")

		isUnderstood := provider.DidNothing(err) ||
			provider.NeedsPerson(err) ||
			provider.RetryAfter(err) != 0
		if !errors.Is(err, io.ErrUnexpectedEOF) || isUnderstood || !body.closed {
			t.Errorf("status %d: got %v; the body is closed: %t, "+
				"want an unexpected EOF that proves nothing, and a closed body",
				status, err, body.closed)
		}
	}
}

func TestInvalidURLIsAnError(t *testing.T) {
	c := clientOf(http.NotFound)
	c.URL = ":"

	err := c.Account(nil).Delete(t.Context(), "1")

	if !strings.Contains(fmt.Sprint(err), "missing protocol scheme") {
		t.Errorf("got %v, want a missing protocol scheme", err)
	}
}

// After a response with Retry-After, the client sends nothing with that token until the time has
// passed. Other tokens are not affected.
func TestPauseHoldsBackOnlyItsToken(t *testing.T) {
	for name, header := range map[string]string{
		"seconds": "30",
		"date":    "Sat, 01 Jan 2000 00:00:30 GMT", // synctest's clock starts at that midnight
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// The provider responds to the first request with a pause of 30 seconds.
				var sent []string
				c := clientOf(func(w http.ResponseWriter, req *http.Request) {
					sent = append(sent, req.Header.Get("Authorization"))
					if len(sent) == 1 {
						w.Header().Set("Retry-After", header)
						w.WriteHeader(http.StatusTooManyRequests)
					}
				})

				// The calls are 10 seconds apart. "a\n" is the token "a", which is still paused at
				// 20 seconds, and free again at 30.
				var pauses []time.Duration
				for _, token := range []string{"a", "b", "a\n", "a"} {
					err := c.Account([]byte(token)).Delete(t.Context(), "1")
					if err != nil && !provider.DidNothing(err) {
						t.Errorf("%v is no certain refusal", err)
					}
					pauses = append(pauses, provider.RetryAfter(err))
					time.Sleep(10 * time.Second)
				}

				wantPauses := []time.Duration{30 * time.Second, 0, 10 * time.Second, 0}
				if !slices.Equal(pauses, wantPauses) {
					t.Errorf("the pauses are %v, want %v", pauses, wantPauses)
				}
				if want := []string{"Bearer a", "Bearer b", "Bearer a"}; !slices.Equal(sent, want) {
					t.Errorf("sent %q, want %q", sent, want)
				}
			})
		})
	}
}
