// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package server

import (
	utilnet "k8s.io/apimachinery/pkg/util/net"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/egressselector"
	"k8s.io/client-go/informers"

	"github.com/wherry-dev/wherry/test/apiserver/internal/egress"
)

// guardEgress sets the dialer that kube-apiserver uses for Services, pods and nodes. A connection
// is handled by the first of these that applies:
//
//  1. A route in serviceRoutes (Options.Services), which leads to a local port.
//  2. The cluster dialer from --egress-selector-config-file. By configuring one, the user declares
//     that the cluster's network is real.
//  3. egress.Guard, which rejects simulated addresses.
func guardEgress(c *genericapiserver.Config, shared informers.SharedInformerFactory, serviceRoutes []string) error {
	routes, err := egress.ParseRoutes(serviceRoutes)
	if err != nil {
		return err
	}

	services := shared.Core().V1().Services().Lister()
	dialers := map[egressselector.EgressType]utilnet.DialFunc{
		egressselector.Cluster: egress.Guard(services),
	}

	// The selector is replaced below, so carry over all the dialers that the user has configured.
	if c.EgressSelector != nil {
		for _, target := range []egressselector.EgressType{egressselector.Cluster, egressselector.ControlPlane, egressselector.Etcd} {
			dial, err := c.EgressSelector.Lookup(target.AsNetworkContext())
			if err != nil {
				return err
			}
			if dial != nil {
				dialers[target] = dial
			}
		}
	}

	dialers[egressselector.Cluster] = routes.Dialer(services, dialers[egressselector.Cluster])
	c.EgressSelector = egressselector.NewEgressSelectorWithMap(dialers)
	return nil
}
