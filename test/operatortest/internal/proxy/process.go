// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

	"golang.org/x/net/dns/dnsmessage"
)

// GuardProcess keeps this process from other machines, except those that online names, for the rest
// of its life. It reports refused HTTP requests to log. Its child processes are not affected.
//
// A refusing resolver stops every protocol, but only for hosts with a name. So HTTP requests also go
// to a Proxy, which covers IP addresses, and replaces any real proxy that would look names up itself.
//
// Call it before any goroutine dials, because it replaces net.DefaultResolver.
func GuardProcess(online Online, log io.Writer) (*Proxy, error) {
	if online.All {
		return nil, nil
	}
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: online.dialNameServer}

	p, err := Start(context.Background(), online.Settings(), func(host string) {
		_, _ = fmt.Fprintf(log, "Warning: %v\n", online.refusal(host))
	})
	if err != nil {
		return nil, err
	}
	return p, useInProcess(p.Variables())
}

func (o Online) refusal(host string) error {
	return fmt.Errorf("the tests may not reach %s: use a fake, or allow it with %s%s", host, o.Assignment(host), o.ProxyHint())
}

// useInProcess makes http.ProxyFromEnvironment use variables. That function reads the environment
// only once, so the old values can be restored for child processes such as go build.
func useInProcess(variables []string) (err error) {
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		if old, wasSet := os.LookupEnv(name); wasSet {
			defer func() { err = errors.Join(err, os.Setenv(name, old)) }()
		} else {
			defer func() { err = errors.Join(err, os.Unsetenv(name)) }()
		}
		if err := os.Setenv(name, value); err != nil {
			return err
		}
	}

	_, err = http.ProxyFromEnvironment(&http.Request{URL: &url.URL{Scheme: "http", Host: "localhost"}})
	return err
}

// dialNameServer is the Dial function of a resolver that looks up only the named hosts. The
// resolver reads the hosts file first, so localhost needs no exception.
func (o Online) dialNameServer(ctx context.Context, network, address string) (net.Conn, error) {
	if len(o.Hosts) == 0 {
		return nil, o.refusal("HOST")
	}

	// The resolver uses TCP only to repeat a query whose answer was too long for UDP.
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if udp, ok := conn.(*net.UDPConn); ok {
		return queryFilter{udp, o}, nil
	}
	return conn, err
}

// A queryFilter is a connection to a name server that sends only the queries for the named hosts.
type queryFilter struct {
	*net.UDPConn
	online Online
}

func (f queryFilter) Write(packet []byte) (int, error) {
	var query dnsmessage.Message
	if err := query.Unpack(packet); err != nil {
		return 0, err
	}

	for _, question := range query.Questions {
		name := strings.ToLower(strings.TrimSuffix(question.Name.String(), "."))
		covers := func(host string) bool { return strings.HasSuffix("."+name, "."+strings.TrimPrefix(host, ".")) }
		if !slices.ContainsFunc(f.online.Hosts, covers) {
			return 0, f.online.refusal(name)
		}
	}
	return f.UDPConn.Write(packet)
}
