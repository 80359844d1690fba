// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const (
	okHeader = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n"
	// unreachable is the address to which dialSlowHost never connects.
	unreachable = "127.0.0.2:80"
)

// part is a piece of an answer, with the silence before it.
type part struct {
	silence time.Duration
	text    string
}

// dialSlowHost returns a dialer whose connections are in memory. Each sends the parts after a
// request, and then stays open and silent until the test ends.
func dialSlowHost(t *testing.T, parts []part) func(context.Context, string, string) (net.Conn, error) {
	ended := t.Context()
	return func(_ context.Context, _, address string) (net.Conn, error) {
		if address == unreachable {
			<-ended.Done()
			return nil, ended.Err()
		}

		client, server := net.Pipe()
		context.AfterFunc(ended, func() { _ = server.Close() })
		go func() {
			if _, err := http.ReadRequest(bufio.NewReader(server)); err != nil {
				t.Errorf("read the request: %v", err)
			}
			for _, p := range parts {
				select {
				case <-ended.Done():
					return
				case <-time.After(p.silence):
				}
				_, _ = io.WriteString(server, p.text) // the client may have given up
			}
		}()
		return client, nil
	}
}

func TestSilenceDuringADownload(t *testing.T) {
	const (
		host     = "http://127.0.0.1"
		long     = 59 * time.Second
		redirect = "HTTP/1.1 302 Found\r\nContent-Length: 0\r\nLocation: http://" + unreachable + "\r\n\r\n"
		stalled  = "nothing was received for 1m0s"
		offline  = "no connection within 10s"
	)
	for _, c := range []struct {
		name, address, proxy string
		answer               []part
		want                 string // the content, or a part of the error
		took                 time.Duration
		notices              int
	}{
		{"short silence", host, "", []part{{9 * time.Second, okHeader + "whole"}}, "whole", 9 * time.Second, 0},
		{"scan before the header", host, "", []part{{long, okHeader + "whole"}}, "whole", long, 1},
		{"scan after the header", host, "", []part{{long, okHeader}, {long, "whole"}}, "whole", 2 * long, 2},
		{"scan before the last byte", host, "", []part{{0, okHeader + "whol"}, {long, "e"}}, "whole", long, 1},
		{"no answer", host, "", nil, stalled, time.Minute, 1},
		{"no end", host, "", []part{{0, okHeader + "whol"}}, stalled, time.Minute, 1},
		{"no network", "http://" + unreachable, "", nil, offline, 10 * time.Second, 0},
		{"redirect to a blocked host", host, "", []part{{0, redirect}}, offline, 10 * time.Second, 0},
		{"local proxy without a network", "https://" + unreachable, "127.0.0.1:3128", nil, offline, 10 * time.Second, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				transport := &http.Transport{DialContext: dialSlowHost(t, c.answer), DisableKeepAlives: true}
				if c.proxy != "" {
					transport.Proxy = http.ProxyURL(&url.URL{Scheme: "http", Host: c.proxy})
				}
				p := &prebuilt{url: c.address, client: &http.Client{Transport: transport}}

				var told strings.Builder
				begun := time.Now()
				content, err := p.read(t.Context(), thisBinary, &told)

				got, took := fmt.Sprintf("%s %v", content, err), time.Since(begun)
				if !strings.Contains(got, c.want) || took != c.took {
					t.Errorf("got %q after %v, want %q after %v", got, took, c.want, c.took)
				}
				if notices := strings.Count(told.String(), "waiting 50s more"); notices != c.notices {
					t.Errorf("got %d notices, want %d, in %q", notices, c.notices, &told)
				}
			})
		})
	}
}
