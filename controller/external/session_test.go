// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A scripted client finds nothing, and runs a function as its creation.
type scripted struct {
	external.Client[*Record]
	create func(context.Context) error
}

func (scripted) Account(context.Context) (string, error)         { return "account-1", nil }
func (scripted) Find(context.Context, string) ([]*Record, error) { return nil, nil }
func (c scripted) Create(ctx context.Context, _ *Record) error   { return c.create(ctx) }

type script func(context.Context, *external.Session) error

func post(ctx context.Context, s *external.Session) error {
	return s.Do(ctx, http.MethodPost, "/things", "a thing", nil)
}

// createWith reconciles a new Thing whose creation runs create, and returns the message of Ready. A
// successful creation has the reason Creating.
func (f *fixture) createWith(create script, wantReason string) string {
	f.Helper()
	r := dnsReconciler()
	r.Connect = func(_ context.Context, _ *Thing, s *external.Session) (external.Client[*Record], error) {
		return scripted{create: func(ctx context.Context) error { return create(ctx, s) }}, nil
	}
	start(f, r)

	f.thing = &Thing{}
	f.thing.Namespace, f.thing.GenerateName = "shop", "thing-"
	f.must(f.client.Create(f.Context(), f.thing))
	return f.reconcile(wantReason)
}

// answering runs test with a provider that gives each request the status code and the headers, which
// alternate between name and value.
func answering(t *testing.T, code int, headers []string, test func(*fixture)) {
	inBubble(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for i := 0; i < len(headers); i += 2 {
			w.Header().Set(headers[i], headers[i+1])
		}
		w.WriteHeader(code)
	}), ThingSpec{}, test)
}

// This is the table in the comment of StatusError. No redirect is followed, because Go would repeat
// most of them as a GET and report a write that never happened.
func TestWhatAStatusMeans(t *testing.T) {
	for _, tc := range []struct {
		codes          []int
		wantReason     string
		wantDidNothing bool
	}{
		{[]int{400, 401, 403, 422}, "Refused", true},
		{[]int{301, 308, 404, 409}, "Refused", false},
		{[]int{429}, "Retrying", true},
		{[]int{302, 303, 307, 408, 500, 503, 504}, "Retrying", false},
		{[]int{200, 202, 204}, "Creating", false},
	} {
		for _, code := range tc.codes {
			t.Run(fmt.Sprint(code), func(t *testing.T) {
				answering(t, code, []string{"Location", "/elsewhere"}, func(f *fixture) {
					f.createWith(post, tc.wantReason)

					expect.Equal(f, "did nothing", external.DidNothing(f.err), tc.wantDidNothing)
					expect.Equal(f, "requests", len(f.requests), 1)
				})
			})
		}
	}
}

func TestOnlyASingleRequestProvesThatNothingHappened(t *testing.T) {
	errQuota := errors.New("no quota")
	refusal := &external.StatusError{Code: http.StatusForbidden}
	after := func(requests int, err error) script {
		return func(ctx context.Context, s *external.Session) error {
			for range requests {
				_ = post(ctx, s) // as an SDK that retries
			}
			return err
		}
	}

	for name, tc := range map[string]struct {
		code   int
		create script
		want   bool
	}{
		"built-in rule beside the author's": {403, after(1, refusal), true},
		"the author's rule":                 {403, after(1, errQuota), true},
		"the author's rule without HTTP":    {403, after(0, errQuota), true},
		"a status without HTTP":             {403, after(0, refusal), false},
		"after a retry":                     {500, after(2, refusal), false},
		"the author's rule after a retry":   {500, after(2, errQuota), false},
		"after a success":                   {200, after(1, errQuota), false},
	} {
		t.Run(name, func(t *testing.T) {
			answering(t, tc.code, nil, func(f *fixture) {
				isQuota := func(err error) bool { return errors.Is(err, errQuota) }
				f.options.DidNothing, f.options.NeedsPerson = isQuota, isQuota

				f.createWith(tc.create, "Refused")

				expect.Equal(f, "did nothing", external.DidNothing(f.err), tc.want)
			})
		})
	}
}

// A URL that can never work, or that would expose the token, is no outage.
func TestBadURLNeedsAPerson(t *testing.T) {
	for _, tc := range []struct {
		url, path string
		allowHTTP bool
		want      string // a part of the message, or "" if the request is sent
	}{
		{url: "", path: "/a", want: "without --provider-url"},
		{url: "provider.test", path: "/a", want: "must look like"},
		{url: "https://provider.test?a", path: "/a", want: "must look like"},
		{url: "ftp://provider.test", path: "/a", allowHTTP: true, want: "must look like"},
		{url: "http://provider.test", path: "/a", want: "--provider-allow-http"},
		{url: "https://provider.test", path: ".other.test/a", want: "must start with a slash"},
		{url: "http://provider.test", path: "/a", allowHTTP: true},
		{url: "http://127.0.0.1", path: "/a"},
		{url: "http://[::1]:80/", path: "/a"},
	} {
		answering(t, http.StatusOK, nil, func(f *fixture) {
			f.options.URL, f.options.AllowHTTP = tc.url, tc.allowHTTP
			send := func(ctx context.Context, s *external.Session) error {
				return s.Do(ctx, http.MethodPost, tc.path, nil, nil)
			}
			if tc.want == "" {
				f.createWith(send, "Creating")
				f.wantWrites("POST /a")
				return
			}

			expect.Contains(f, "message for "+tc.url, f.createWith(send, "Refused"), tc.want)
			expect.Equal(f, "did nothing", external.DidNothing(f.err), true)
			f.wantWrites()
		})
	}
}

// GitHub throttles with a 403. The pause must also work if an SDK's error loses the header.
func TestRetryAfterHoldsBackOnlyItsToken(t *testing.T) {
	for header, want := range map[string]time.Duration{
		"600":                           10 * time.Minute,
		"86400":                         time.Hour,
		"Sat, 01 Jan 2000 00:02:00 GMT": 2 * time.Minute, // the fake clock starts at midnight
	} {
		answering(t, http.StatusForbidden, []string{"Retry-After", header}, func(f *fixture) {
			f.createWith(func(ctx context.Context, s *external.Session) error {
				_ = post(ctx, s)
				return &external.StatusError{Code: http.StatusForbidden}
			}, "Retrying")
			f.wantStalled(false)
			expect.Equal(f, "pause for "+header, external.PauseAfter(f.err), want)

			time.Sleep(want - time.Second)
			f.createWith(post, "Retrying")
			f.wantWrites()
			expect.Equal(f, "remaining pause", external.PauseAfter(f.err), time.Second)

			f.refuse("", http.StatusOK, "")
			f.setSecret("token", "token", "another")
			f.createWith(post, "Creating")
			f.wantWrites("POST /things")

			time.Sleep(time.Second)
			f.setSecret("token", "token", token)
			f.createWith(post, "Creating")
			f.wantWrites("POST /things")
		})
	}
}

func TestErrorsHideSecrets(t *testing.T) {
	const secret = "s3cret+/&"
	echo := func(text string) script {
		return func(context.Context, *external.Session) error { return errors.New(text) }
	}
	withBasicAuth := func(ctx context.Context, s *external.Session) error {
		req, _ := http.NewRequestWithContext(ctx, http.MethodPost, s.URL, nil) // the URL is valid
		req.SetBasicAuth("user", secret)
		res, err := s.HTTP.Do(req)
		if err != nil {
			return err
		}
		return errors.Join(errors.New(req.Header.Get("Authorization")+" "+secret), res.Body.Close())
	}
	fromElsewhere := func(_ context.Context, s *external.Session) error {
		s.Redact(secret)
		return errors.New(secret)
	}

	for name, tc := range map[string]struct {
		stored string
		create script
		want   string
	}{
		"encoded":     {secret + "\n", echo(secret + " " + url.QueryEscape(secret) + ` s3cret+/\u0026`), "[redacted] [redacted] [redacted]"},
		"inside JSON": {`{"keys":[{"type":"rsa","key":"s3cret+/&"}]}`, echo("rsa " + secret), "rsa [redacted]"},
		"basic":       {token, withBasicAuth, "Basic [redacted] [redacted]"},
		"added":       {token, fromElsewhere, "[redacted]"},
		"at the cut":  {secret, echo(strings.Repeat(".", 395) + secret), strings.Repeat(".", 395) + "[reda"},
	} {
		answering(t, http.StatusOK, nil, func(f *fixture) {
			f.setSecret("token", "token", tc.stored)

			expect.Equal(f, name+": message", f.createWith(tc.create, "Retrying"), tc.want)
			expect.Equal(f, name+": error", f.err.Error(), tc.want)
		})
	}
}

func TestEachCallHasATimeout(t *testing.T) {
	answering(t, http.StatusOK, nil, func(f *fixture) {
		began := time.Now()

		f.createWith(func(ctx context.Context, _ *external.Session) error { <-ctx.Done(); return ctx.Err() }, "Retrying")

		expect.Equal(f, "duration", time.Since(began), 30*time.Second)
		expect.Equal(f, "did nothing", external.DidNothing(f.err), false)
	})
}

// A response that is cut off or partly decoded must not pass for a lookup's result.
func TestUnusableResponseIsAnError(t *testing.T) {
	for want, body := range map[string]string{
		"decode the response": `{"name":"www","ttl":"long"}`,
		"larger than 8 MiB":   `{}` + strings.Repeat(" ", 8<<20),
	} {
		answering(t, http.StatusOK, nil, func(f *fixture) {
			f.refuse("", http.StatusOK, body)
			get := func(ctx context.Context, s *external.Session) error {
				return s.Do(ctx, http.MethodGet, "/", nil, &Record{})
			}

			expect.Contains(f, "message", f.createWith(get, "Retrying"), want)
		})
	}
}

func TestUntrustedCertificateNeedsAPerson(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	f := newFixture(t, nil, ThingSpec{})
	f.options.URL, f.options.Transport = server.URL, nil

	expect.Contains(t, "message", f.createWith(post, "Refused"), "certificate")
	expect.Equal(t, "did nothing", external.DidNothing(f.err), true)
}

// The provider may have acted on a request that it resets, so a creation must not be repeated.
func TestCreationIsSentOnceAfterAReset(t *testing.T) {
	f := newFixture(t, nil, ThingSpec{})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	f.must(err)
	var requests atomic.Int32
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			serving.Go(func() { resetEachStream(conn, &requests) })
		}
	})
	transport := &http.Transport{Protocols: &http.Protocols{}}
	transport.Protocols.SetUnencryptedHTTP2(true)
	f.options.URL, f.options.Transport = "http://"+listener.Addr().String(), transport

	f.createWith(post, "Retrying")

	f.must(listener.Close())
	serving.Wait()
	expect.Equal(t, "requests", requests.Load(), 1)
	expect.Equal(t, "did nothing", external.DidNothing(f.err), false)
}

// resetEachStream serves HTTP/2 on conn, and answers each request with a PROTOCOL_ERROR.
func resetEachStream(conn net.Conn, requests *atomic.Int32) {
	const resetFrame, protocolError = 3, 1
	answerEachStream(conn, func(stream []byte) []byte {
		requests.Add(1)
		return slices.Concat([]byte{0, 0, 4, resetFrame, 0}, stream, []byte{0, 0, 0, protocolError})
	})
}

// answerEachStream serves HTTP/2 on conn, and answers each request with the frame that answer returns.
func answerEachStream(conn net.Conn, answer func(stream []byte) []byte) {
	const headersFrame, settingsFrame = 1, 4
	defer func() { _ = conn.Close() }()

	// After an error, the next read fails too.
	_ = conn.SetReadDeadline(time.Now().Add(10 * time.Second))
	in := bufio.NewReader(conn)
	_, _ = in.Discard(len("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"))
	_, _ = conn.Write([]byte{0, 0, 0, settingsFrame, 0, 0, 0, 0, 0})
	for {
		var header [9]byte // length (3 bytes), type, flags, stream (4 bytes)
		if _, err := io.ReadFull(in, header[:]); err != nil {
			return
		}
		_, _ = in.Discard(int(header[1])<<8 | int(header[2]))

		if header[3] == headersFrame {
			_, _ = conn.Write(answer(header[5:]))
			_ = conn.SetReadDeadline(time.Now().Add(time.Second))
		}
	}
}
