// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package egress keeps the API server from connecting to Services, pods and nodes. Their addresses
// are simulated, so a connection would reach whichever host has the same address on the user's
// network.
package egress

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpproxy"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	listers "k8s.io/client-go/listers/core/v1"
)

// noContainers begins every error about a rejected connection. It addresses the usual cause: the
// user installed an operator with Helm or kubectl, and the server is trying to call its webhook.
// The operator's pod looks ready, but nothing is running in it.
const noContainers = "no container runs in the simulated cluster, so start your operator with make run. In detail, "

// advice is the suffix of every error about a rejected connection.
const advice = "map a webhook's Service to a local port with --service namespace/name=port, or give the webhook a " +
	"clientConfig.url, as envtest's WebhookInstallOptions do; give an aggregated API a Service of " +
	"type ExternalName that points to localhost; use a real cluster for logs, exec, port-forward and proxies"

// Dial opens the connections that Guard allows. Tests replace it before they call Guard or start a
// server.
var Dial utilnet.DialFunc = (&net.Dialer{Timeout: 30 * time.Second}).DialContext

// Guard returns the dialer that the API server uses to reach into the cluster, for example to call
// a webhook. The dialer connects only to this machine and to the hosts of ExternalName Services. It
// rejects any other address without even a DNS lookup.
func Guard(services listers.ServiceLister) utilnet.DialFunc {
	dial, proxies := Dial, proxyAddresses()
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		// Reject connections to an HTTP proxy, because a dialer cannot see their final destination.
		if slices.Contains(proxies, address) {
			return nil, fmt.Errorf(noContainers+"the embedded API server does not send requests for Services, pods and nodes "+
				"to the proxy %s, because their addresses are simulated: list a real host in NO_PROXY, and for --service also .svc "+
				"and the range of ClusterIPs (240.0.0.0/16 in a new cluster, and otherwise 10.0.0.0/16); %s", address, advice)
		}

		host, _, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		allServices, err := services.List(labels.Everything())
		if err != nil {
			return nil, err
		}
		if simulated(host, allServices) {
			return nil, fmt.Errorf(noContainers+"the embedded API server does not connect to %s, because the addresses of Services, "+
				"pods and nodes are simulated and may belong to other hosts on your network: %s", address, advice)
		}

		return dial(ctx, network, address)
	}
}

// simulated reports whether host exists only in the simulated cluster. Objects can contain any
// address, so a host counts as simulated unless it is known to be real.
func simulated(host string, services []*core.Service) bool {
	ip, name := net.ParseIP(host), strings.TrimSuffix(host, ".")
	hasClusterIP := func(s *core.Service) bool { return slices.Contains(s.Spec.ClusterIPs, host) }
	hasExternalName := func(s *core.Service) bool {
		return s.Spec.Type == core.ServiceTypeExternalName && s.Spec.ExternalName == host
	}

	switch {
	case name == "localhost", ip.IsLoopback():
		return false
	case strings.HasSuffix(name, ".svc"), strings.HasSuffix(name, ".cluster.local"), slices.ContainsFunc(services, hasClusterIP):
		return true
	}
	return !slices.ContainsFunc(services, hasExternalName) && !local(ip)
}

// local reports whether ip belongs to a network interface of this machine. Endpoints must use such
// an address to refer to this machine, because Kubernetes forbids loopback addresses in them.
func local(ip net.IP) bool {
	addresses, _ := net.InterfaceAddrs() // after an error, no address counts as local
	return slices.ContainsFunc(addresses, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}

// IsProxied reports whether the environment routes HTTPS requests for host through a proxy.
func IsProxied(host string) bool {
	proxy, err := httpproxy.FromEnvironment().ProxyFunc()(&url.URL{Scheme: "https", Host: host})
	return err == nil && proxy != nil
}

// proxyAddresses returns the addresses that net/http dials for HTTP_PROXY and HTTPS_PROXY.
func proxyAddresses() []string {
	// With NO_PROXY cleared, looking up any non-loopback host yields the proxy for its scheme.
	config := httpproxy.FromEnvironment()
	config.NoProxy = ""

	var addresses []string
	for _, scheme := range []string{"http", "https"} {
		proxy, err := config.ProxyFunc()(&url.URL{Scheme: scheme, Host: "cluster.invalid"})
		if err != nil || proxy == nil {
			continue
		}

		port := proxy.Port()
		if port == "" {
			port = map[string]string{"http": "80", "https": "443", "socks5": "1080", "socks5h": "1080"}[proxy.Scheme]
		}
		addresses = append(addresses, net.JoinHostPort(proxy.Hostname(), port))
	}
	return addresses
}
