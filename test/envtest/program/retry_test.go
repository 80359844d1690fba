// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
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
)

// flaky is a server whose first answers fail: with a status, with an error, or with both in the middle of the body.
type flaky struct {
	failures, status int
	err              error
	requests         int
}

func (f *flaky) RoundTrip(*http.Request) (*http.Response, error) {
	if f.requests++; f.requests > f.failures {
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("whole"))}, nil
	}
	if f.status == 0 {
		return nil, f.err
	}
	return &http.Response{StatusCode: f.status, Status: fmt.Sprint(f.status), Body: io.NopCloser(iotest.ErrReader(f.err))}, nil
}

func TestDownloadIsRetried(t *testing.T) {
	for _, c := range []struct {
		server   flaky
		limit    time.Duration
		requests int
	}{
		{flaky{failures: 2, status: 502}, time.Hour, 3},
		{flaky{failures: 1, status: 429}, time.Hour, 2},
		{flaky{failures: 1, status: 200, err: io.ErrUnexpectedEOF}, time.Hour, 2},
		{flaky{failures: 1, err: io.EOF}, time.Hour, 2},
		{flaky{failures: 1, err: &net.OpError{Op: "read", Err: syscall.ECONNRESET}}, time.Hour, 2},
		{flaky{failures: 99, status: 503}, time.Hour, 5},
		{flaky{failures: 99, status: 503}, 2 * time.Second, 2},
		{flaky{failures: 1, status: 404}, time.Hour, 1},
		{flaky{failures: 1, err: &net.OpError{Op: "dial", Err: syscall.ENETUNREACH}}, time.Hour, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.limit)
			defer cancel()
			p := &prebuilt{url: "http://127.0.0.1", client: &http.Client{Transport: &c.server}}
			got, err := p.read(ctx, checksums, io.Discard)
			if works := c.requests > c.server.failures; c.server.requests != c.requests || works != (err == nil) || works != (string(got) == "whole") {
				t.Errorf("%+v: %q, %v", c, got, err)
			}
		})
	}
}

func TestPasswordIsNotPrinted(t *testing.T) {
	host := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); !strings.Contains(user+password, "s3cret") {
			t.Error("the server does not get the password")
		}
		http.NotFound(w, r)
	})).Listener.Addr().String()
	for _, before := range []string{"http://me:s3cret", "http://s3cret", "http://me:s3cret@s3cret", "http://me:s3cret%zz", "http://me:s3cret/x",
		"http://" + host + "#s3cret", "ftp://me:s3cret", "me:s3cret"} {
		t.Setenv(EnvPrebuilt, before+"@"+host)
		var told strings.Builder
		_, err := source{version: "v1.0.0"}.downloadProgram(t.Context(), filepath.Join(t.TempDir(), "apiserver"), &told)
		if all := fmt.Sprint(&told, err); strings.Contains(all, "s3cret") || !strings.Contains(all, host) {
			t.Errorf("%s: %s", before, all)
		}
	}
}
