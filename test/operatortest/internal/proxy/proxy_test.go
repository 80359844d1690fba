// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// urlsVariable makes the test binary play an operator that requests these URLs. That needs its own
// process, because net/http reads the proxy variables only once.
const urlsVariable = "WHERRY_TEST_URLS"

func TestMain(m *testing.M) {
	if urls := os.Getenv(urlsVariable); urls != "" {
		request(strings.Fields(urls))
		return
	}
	if os.Getenv(guardedVariable) != "" {
		playGuardedProcess()
		return
	}
	m.Run()
}

// request connects to nothing but the proxy, and exits with an error if it gets any response.
func request(urls []string) {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if "http://"+address != os.Getenv("HTTP_PROXY") {
			return nil, errors.New("not the proxy")
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	client := http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dial}}

	for _, url := range urls {
		if response, err := client.Get(url); err == nil {
			_ = response.Body.Close()
			os.Exit(1)
		}
	}
}

// The proxy gets the requests for all hosts but this machine and those that the test names.
func TestWhichHostsAreRefused(t *testing.T) {
	const urls = "https://a.invalid http://b.invalid:8080/x https://a.invalid/again http://localhost:1 http://127.0.0.2:1 http://[::]:1"
	for name, tc := range map[string]struct {
		settings    []string
		wantRefused string
	}{
		"nothing is named":  {settings: []string{"--leader-elect", "TZ=UTC"}, wantRefused: "a.invalid b.invalid"},
		"URL in a flag":     {settings: []string{"--provider=https://user:secret@a.invalid/v1"}, wantRefused: "b.invalid"},
		"host with a port":  {settings: []string{"PROVIDER=b.invalid:8080"}, wantRefused: "a.invalid"},
		"NO_PROXY has both": {settings: []string{"no_proxy=a.invalid,b.invalid"}},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := Start(t.Context(), tc.settings, nil)
			if err != nil {
				t.Fatal(err)
			}
			ofShell := []string{"NO_PROXY=.invalid", "no_proxy=.invalid"}
			operator := exec.CommandContext(t.Context(), os.Args[0])
			operator.Env = slices.Concat(ofShell, p.Variables(), []string{urlsVariable + "=" + urls})

			expect.ErrorIs(t, "the operator's exit", operator.Run(), nil)

			expect.ErrorIs(t, "Stop", p.Stop(), nil)
			expect.Equal(t, "refused hosts", strings.Join(p.Refused(), " "), tc.wantRefused)
		})
	}
}

// A test that sets a proxy variable keeps its own choice, for example of a company's proxy.
func TestOwnProxy(t *testing.T) {
	for _, setting := range []string{"HTTP_PROXY=", "https_proxy=http://proxy.invalid"} {
		p, err := Start(t.Context(), []string{setting}, nil)

		expect.ErrorIs(t, setting+": Start", err, nil)
		expect.Equal(t, setting+": variables", len(p.Variables()), 0)
		expect.ErrorIs(t, setting+": Stop", p.Stop(), nil)
	}
}
