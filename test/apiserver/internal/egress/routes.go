// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package egress

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/validation"
	listers "k8s.io/client-go/listers/core/v1"
)

// Routes maps Service ports to ports on 127.0.0.1. It lets a process on the user's machine, such as
// a webhook server, stand in for the pods behind a Service.
type Routes map[servicePort]int

type servicePort struct {
	namespace, name string
	port            int // 0 matches every port that has no route of its own
}

// ParseRoutes parses routes of the form namespace/name[:port]=localPort, such as
// "system/webhooks=9443" and "system/webhooks:443=9443".
func ParseRoutes(texts []string) (Routes, error) {
	routes := Routes{}
	for _, text := range texts {
		service, target, _ := strings.Cut(text, "=")
		service, port, hasPort := strings.Cut(service, ":")
		namespace, name, _ := strings.Cut(service, "/")
		from, to := servicePort{namespace, name, parsePort(port)}, parsePort(target)

		switch {
		case len(validation.IsDNS1123Label(namespace))+len(validation.IsDNS1123Label(name)) > 0,
			hasPort && from.port == 0:
			return nil, fmt.Errorf("service %q is not of the form namespace/name[:port]=port, such as system/webhooks=9443", text)
		case to == 0:
			return nil, fmt.Errorf("service %q: specify a port from 1 to 65535 after \"=\"; the host is always 127.0.0.1", text)
		case routes[from] != 0 && routes[from] != to:
			return nil, fmt.Errorf("service %q is also mapped to port %d: remove one of the mappings", text, routes[from])
		}
		routes[from] = to
	}
	return routes, nil
}

// parsePort returns the port number in text, or 0 if text is not a valid port.
func parsePort(text string) int {
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return int(port)
}

// Dialer returns a dialer that redirects connections for a routed Service's ClusterIP to 127.0.0.1,
// and passes all others to next. Like kube-proxy, it works below TLS, so certificates are still
// verified against the Service's name.
func (r Routes) Dialer(services listers.ServiceLister, next utilnet.DialFunc) utilnet.DialFunc {
	dial := Dial
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}

		// A route for the exact port takes precedence over a route for all ports.
		for _, routePort := range []int{parsePort(port), 0} {
			for from, to := range r {
				service, err := services.Services(from.namespace).Get(from.name)
				if err == nil && from.port == routePort && slices.Contains(service.Spec.ClusterIPs, host) {
					return dial(ctx, network, net.JoinHostPort("127.0.0.1", strconv.Itoa(to)))
				}
			}
		}
		return next(ctx, network, address)
	}
}
