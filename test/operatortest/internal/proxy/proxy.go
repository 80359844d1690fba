// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package proxy keeps an operator under test from acting on real services. It gives the operator an
// HTTP proxy that refuses every request, and exempts this machine and the hosts that the test names.
// Only clients that obey HTTP_PROXY and HTTPS_PROXY are covered, as Go's HTTP and gRPC clients do.
// [GuardProcess] does the same for a reconciler that runs in the test's own process.
package proxy

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
)

// A Proxy refuses every request, without connecting to anything. A nil Proxy does nothing.
type Proxy struct {
	server  *http.Server
	serving sync.WaitGroup
	exempt  []string

	onRefused func(host string) // may be nil

	mu      sync.Mutex
	refused sets.Set[string]
}

// Start starts a proxy on a loopback port. settings are the arguments and the variables, each as
// NAME=value, that the test gives to the operator. If they choose a proxy themselves, even an empty
// one, Start returns nil. onRefused, if set, is called at the first request for each host.
func Start(ctx context.Context, settings []string, onRefused func(host string)) (*Proxy, error) {
	if slices.ContainsFunc(settings, choosesProxy) {
		return nil, nil
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}

	p := &Proxy{exempt: exemptHosts(settings), onRefused: onRefused, refused: sets.New[string]()}
	p.server = &http.Server{Addr: listener.Addr().String(), Handler: http.HandlerFunc(p.refuse), ReadHeaderTimeout: time.Minute}
	p.serving.Go(func() { _ = p.server.Serve(listener) }) // ends with Stop
	return p, nil
}

func choosesProxy(setting string) bool {
	name, _, _ := strings.Cut(strings.ToUpper(setting), "=")
	return name == "HTTP_PROXY" || name == "HTTPS_PROXY"
}

// namedHost matches the host in a URL, or before a port.
var namedHost = regexp.MustCompile(`://(?:[^/\s]*@)?([\w.-]+)|([\w.-]+):\d{2,5}\b`)

// exemptHosts lists this machine, and the hosts in settings. The shell's NO_PROXY does not count,
// because it usually covers a company's real services.
func exemptHosts(settings []string) []string {
	hosts := []string{"localhost", "127.0.0.1", "::1", "0.0.0.0", "::"}
	for _, setting := range settings {
		if name, value, _ := strings.Cut(setting, "="); strings.EqualFold(name, "NO_PROXY") {
			hosts = append(hosts, value)
			continue
		}
		for _, match := range namedHost.FindAllStringSubmatch(setting, -1) {
			hosts = append(hosts, cmp.Or(match[1], match[2]))
		}
	}
	return hosts
}

func (p *Proxy) refuse(_ http.ResponseWriter, request *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()

	host := request.URL.Hostname()
	if p.onRefused != nil && !p.refused.Has(host) {
		p.onRefused(host)
	}
	p.refused.Insert(host)

	// Drop the connection, because the operator could mistake a response for the service's own.
	panic(http.ErrAbortHandler)
}

// Variables returns the environment variables that make a program use the proxy.
func (p *Proxy) Variables() []string {
	if p == nil {
		return nil
	}
	url, exempt := "http://"+p.server.Addr, strings.Join(p.exempt, ",")
	return []string{
		"HTTP_PROXY=" + url, "HTTPS_PROXY=" + url, "NO_PROXY=" + exempt,
		"http_proxy=" + url, "https_proxy=" + url, "no_proxy=" + exempt,
	}
}

// Refused returns the hosts of the requests so far, sorted and without duplicates.
func (p *Proxy) Refused() []string {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return sets.List(p.refused)
}

// Stop closes the proxy's port and its connections.
func (p *Proxy) Stop() error {
	if p == nil {
		return nil
	}
	defer p.serving.Wait()
	return p.server.Close()
}
