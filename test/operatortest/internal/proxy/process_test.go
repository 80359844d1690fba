// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/wherry-dev/wherry/internal/expect"
)

// guardedVariable makes the test binary guard itself. Its value is the URL of a fake.
const guardedVariable = "WHERRY_TEST_GUARDED"

// playGuardedProcess prints where its requests would go. It connects only to this machine.
func playGuardedProcess() {
	online := ReadOnline()
	if _, err := GuardProcess(online, os.Stdout); err != nil {
		panic(err)
	}
	fmt.Println("children get the proxy", os.Getenv("HTTP_PROXY"))
	fmt.Println("has a resolver:", net.DefaultResolver.Dial != nil)

	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if !strings.HasPrefix(address, "127.0.0.1:") && !strings.HasPrefix(address, "localhost:") {
			fmt.Println("would connect to", address)
			return nil, errors.New("not this machine")
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	client := http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dial}}
	for _, url := range []string{"http://a.invalid", "http://b.invalid", os.Getenv(guardedVariable)} {
		if response, err := client.Get(url); err == nil {
			fmt.Println("got", response.Status, response.Body.Close())
		}
	}
}

// A guarded process reaches this machine and the named hosts, even if the shell has a proxy. It
// reaches those hosts directly, so the refusal must also say how to get the shell's proxy back.
func TestGuardProcess(t *testing.T) {
	fake := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer fake.Close()
	const needsProxy = " (or with WHERRY_ONLINE=1, if it needs your shell's proxy)\n"
	const refusesA = "may not reach a.invalid: use a fake, or allow it with WHERRY_ONLINE=a.invalid" + needsProxy

	for value, want := range map[string][]string{
		"":          {"has a resolver: true", refusesA, "may not reach b.invalid"},
		"0":         {"has a resolver: true", refusesA, "may not reach b.invalid"},
		"a.invalid": {"has a resolver: true", "would connect to a.invalid:80", "WHERRY_ONLINE=a.invalid,b.invalid" + needsProxy},
		"1":         {"has a resolver: false", "would connect to shell.invalid:1"},
	} {
		cmd := exec.CommandContext(t.Context(), os.Args[0])
		cmd.Env = []string{
			guardedVariable + "=" + strings.Replace(fake.URL, "127.0.0.1", "localhost", 1),
			OnlineVariable + "=" + value, "HTTP_PROXY=http://shell.invalid:1",
		}

		output, err := cmd.CombinedOutput()

		expect.ErrorIs(t, value+": exit", err, nil)
		for _, line := range append(want, "got 200 OK", "children get the proxy http://shell.invalid:1") {
			expect.Contains(t, "output with "+OnlineVariable+"="+value, string(output), line)
		}
	}
}

// The resolver asks the name server only about the named hosts and their subdomains.
func TestWhichNamesAreLookedUp(t *testing.T) {
	nameServer := startNameServer(t)
	for _, tc := range []struct {
		hosts       []string
		name        string
		wantRefusal bool
	}{
		{nil, "db.test.", true},
		{[]string{"db.test"}, "db.test.", false},
		{[]string{"db.test"}, "eu.DB.test.", false},
		{[]string{"db.test"}, "otherdb.test.", true},
		{[]string{"db"}, "db.test.", true},
	} {
		dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
			return Online{Hosts: tc.hosts}.dialNameServer(ctx, network, nameServer)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)

		addresses, err := (&net.Resolver{PreferGo: true, Dial: dial}).LookupIP(ctx, "ip4", tc.name)

		cancel()
		want := "[127.0.0.1]"
		if tc.wantRefusal {
			want = "the tests may not reach"
		}
		expect.Contains(t, fmt.Sprintf("lookup of %s with %v", tc.name, tc.hosts), fmt.Sprint(addresses, err), want)
	}
}

// startNameServer returns the address of a server that answers 127.0.0.1 to every query.
func startNameServer(t *testing.T) string {
	conn, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	t.Cleanup(func() {
		expect.ErrorIs(t, "Close", conn.Close(), nil)
		<-done
	})

	go func() {
		defer close(done)
		for {
			packet := make([]byte, 1500)
			n, sender, err := conn.ReadFrom(packet)
			var message dnsmessage.Message
			if err != nil || message.Unpack(packet[:n]) != nil {
				return
			}
			message.Response = true
			message.Answers = []dnsmessage.Resource{{
				Header: dnsmessage.ResourceHeader{Name: message.Questions[0].Name, Class: dnsmessage.ClassINET},
				Body:   &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}},
			}}
			if answer, err := message.Pack(); err == nil {
				_, _ = conn.WriteTo(answer, sender) // a lost answer fails the lookup
			}
		}
	}()
	return conn.LocalAddr().String()
}
