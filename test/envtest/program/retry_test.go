// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

// flakyHost is a transport whose first requests fail. Later ones get the content "whole".
type flakyHost struct {
	failures int   // how many requests fail
	status   int   // the status of a failed request; 0 for no response
	err      error // returned instead of the response, or else when its body is read
	requests int   // how many requests were received
}

func (h *flakyHost) RoundTrip(*http.Request) (*http.Response, error) {
	h.requests++
	if h.requests > h.failures {
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("whole"))}, nil
	}
	if h.status == 0 {
		return nil, h.err
	}
	body := io.NopCloser(iotest.ErrReader(h.err))
	return &http.Response{StatusCode: h.status, Status: fmt.Sprint(h.status), Body: body}, nil
}

// Transient failures are retried after 1, 2, 4 and 8 seconds. Permanent ones are not retried.
func TestDownloadIsRetried(t *testing.T) {
	resetErr := &net.OpError{Op: "read", Err: syscall.ECONNRESET}
	offlineErr := &net.OpError{Op: "dial", Err: syscall.ENETUNREACH}
	tests := map[string]struct {
		host         flakyHost
		timeout      time.Duration // an hour by default
		wantRequests int
		wantErr      bool
	}{
		"bad gateway twice": {host: flakyHost{failures: 2, status: 502}, wantRequests: 3},
		"rate limit":        {host: flakyHost{failures: 1, status: 429}, wantRequests: 2},
		"truncated body":    {host: flakyHost{failures: 1, status: 200, err: io.ErrUnexpectedEOF}, wantRequests: 2},
		"connection closed": {host: flakyHost{failures: 1, err: io.EOF}, wantRequests: 2},
		"connection reset":  {host: flakyHost{failures: 1, err: resetErr}, wantRequests: 2},

		"not found":   {host: flakyHost{failures: 1, status: 404}, wantRequests: 1, wantErr: true},
		"offline":     {host: flakyHost{failures: 1, err: offlineErr}, wantRequests: 1, wantErr: true},
		"long outage": {host: flakyHost{failures: 99, status: 503}, wantRequests: 5, wantErr: true},
		"timeout during the second pause": {
			host: flakyHost{failures: 99, status: 503}, timeout: 2 * time.Second,
			wantRequests: 2, wantErr: true,
		},
	}
	for name, tc := range tests {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), cmp.Or(tc.timeout, time.Hour))
			defer cancel()
			downloader := &prebuilt{url: "http://127.0.0.1", client: &http.Client{Transport: &tc.host}}

			content, err := downloader.read(ctx, checksums, io.Discard)

			expect.Equal(t, name+": requests", tc.host.requests, tc.wantRequests)
			if (err != nil) != tc.wantErr {
				t.Errorf("%s: got the error %v, want an error: %t", name, err, tc.wantErr)
			}
			expect.Equal(t, name+": got the content", string(content) == "whole", !tc.wantErr)
		})
	}
}

// Messages name a mirror's host but never its password, even if its URL is malformed.
func TestPasswordIsNotPrinted(t *testing.T) {
	mirror := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); !strings.Contains(user+password, "s3cret") {
			t.Error("the server does not get the password")
		}
		http.NotFound(w, r)
	}))
	host := mirror.Listener.Addr().String()

	for name, url := range map[string]string{
		"user and password":  "http://me:s3cret@" + host,
		"token as the user":  "http://s3cret@" + host,
		"unescaped @":        "http://me:s3cret@s3cret@" + host,
		"invalid escape":     "http://me:s3cret%zz@" + host,
		"unescaped /":        "http://me:s3cret/x@" + host,
		"unescaped #":        "http://" + host + "#s3cret@" + host,
		"unsupported scheme": "ftp://me:s3cret@" + host,
		"no scheme":          "me:s3cret@" + host,
	} {
		t.Setenv(envPrebuilt, url)
		target := filepath.Join(t.TempDir(), "apiserver")
		var messages strings.Builder

		_, err := source{version: "v1.0.0"}.downloadProgram(t.Context(), target, &messages)

		printed := fmt.Sprint(&messages, err)
		expect.Contains(t, name, printed, host)
		if strings.Contains(printed, "s3cret") {
			t.Errorf("%s: the password is printed in %q", name, printed)
		}
	}
}
