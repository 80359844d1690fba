// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"bufio"
	"cmp"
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

	"github.com/wherry-dev/wherry/internal/expect"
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

// A download gives up after 10 seconds without a connection. Once connected, it tolerates a minute
// of silence, because a proxy may be scanning the file, and tells the user after 10 seconds.
func TestSilenceDuringADownload(t *testing.T) {
	for name, tc := range silenceCases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				transport := &http.Transport{DialContext: dialSlowHost(t, tc.answer), DisableKeepAlives: true}
				if tc.proxy != "" {
					transport.Proxy = http.ProxyURL(&url.URL{Scheme: "http", Host: tc.proxy})
				}
				downloader := &prebuilt{
					url:    cmp.Or(tc.url, "http://127.0.0.1"),
					client: &http.Client{Transport: transport},
				}
				var messages strings.Builder
				start := time.Now()

				content, err := downloader.read(t.Context(), thisBinary, &messages)

				if tc.wantErr == "" {
					expect.ErrorIs(t, "read", err, nil)
					expect.Equal(t, "content", string(content), "whole")
				} else {
					expect.Contains(t, "error", fmt.Sprint(err), tc.wantErr)
				}
				expect.Equal(t, "duration", time.Since(start), tc.wantDuration)
				expect.Equal(t, "notices", strings.Count(messages.String(), "waiting 50s more"), tc.wantNotices)
			})
		})
	}
}

const (
	scanTime       = 59 * time.Second // just within the limit
	stalledMessage = "nothing was received for 1m0s"
	offlineMessage = "no connection within 10s"
)

var silenceCases = map[string]struct {
	url, proxy   string // by default, a reachable host without a proxy
	answer       []part
	wantErr      string
	wantDuration time.Duration
	wantNotices  int
}{
	"short silence": {
		answer:       []part{{silence: 9 * time.Second, text: okHeader + "whole"}},
		wantDuration: 9 * time.Second,
	},
	"scan before the header": {
		answer:       []part{{silence: scanTime, text: okHeader + "whole"}},
		wantDuration: scanTime, wantNotices: 1,
	},
	"scan after the header": {
		answer:       []part{{silence: scanTime, text: okHeader}, {silence: scanTime, text: "whole"}},
		wantDuration: 2 * scanTime, wantNotices: 2,
	},
	"scan before the last byte": {
		answer:       []part{{text: okHeader + "whol"}, {silence: scanTime, text: "e"}},
		wantDuration: scanTime, wantNotices: 1,
	},
	"no answer": {wantErr: stalledMessage, wantDuration: time.Minute, wantNotices: 1},
	"no end": {
		answer:  []part{{text: okHeader + "whol"}},
		wantErr: stalledMessage, wantDuration: time.Minute, wantNotices: 1,
	},
	"no network": {url: "http://" + unreachable, wantErr: offlineMessage, wantDuration: 10 * time.Second},
	"redirect to a blocked host": {
		answer: []part{
			{text: "HTTP/1.1 302 Found\r\nContent-Length: 0\r\nLocation: http://" + unreachable + "\r\n\r\n"},
		},
		wantErr: offlineMessage, wantDuration: 10 * time.Second,
	},
	"local proxy without a network": {
		url: "https://" + unreachable, proxy: "127.0.0.1:3128",
		wantErr: offlineMessage, wantDuration: 10 * time.Second,
	},
}
