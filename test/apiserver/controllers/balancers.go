// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"cmp"
	"context"
	"net/netip"

	core "k8s.io/api/core/v1"
	"k8s.io/apiserver/pkg/util/feature"
	cloudprovider "k8s.io/cloud-provider"
	"k8s.io/cloud-provider/controllers/service"
	metrics "k8s.io/component-base/metrics/prometheus/controllers"
)

// startLoadBalancers runs Kubernetes' service controller with a simulated cloud provider. It
// assigns an address to each Service of type LoadBalancer that has no loadBalancerClass.
func startLoadBalancers(s *Set) error {
	c, err := service.New(cloud{}, s.client, s.shared.Core().V1().Services(), s.shared.Core().V1().Nodes(),
		"simulated", feature.DefaultFeatureGate)
	if err != nil {
		return err
	}

	s.running.Go(func() { c.Run(s.ctx, 1, metrics.NewControllerManagerMetrics(ManagerName)) })
	return nil
}

// cloud is a cloud provider that offers only load balancers. The embedded interface is nil, which
// is safe because the controller calls only the two methods below.
type cloud struct{ cloudprovider.Interface }

func (cloud) ProviderName() string                             { return provisioner }
func (cloud) LoadBalancer() (cloudprovider.LoadBalancer, bool) { return balancers{}, true }

// balancers implements cloudprovider.LoadBalancer. It assigns addresses, but forwards no traffic.
type balancers struct{}

// EnsureLoadBalancer returns the address that the Service requests, or else one from 198.18.0.0/16,
// a range reserved for testing. Its last two bytes come from the ClusterIP, which makes it unique
// and stable across restarts.
func (balancers) EnsureLoadBalancer(_ context.Context, _ string, s *core.Service, _ []*core.Node) (*core.LoadBalancerStatus, error) {
	clusterIP, err := netip.ParseAddr(s.Spec.ClusterIP)
	if err != nil {
		return nil, err
	}

	b := clusterIP.As16()
	externalIP := netip.AddrFrom4([4]byte{198, 18, b[14], b[15]})
	requestedIP := s.Spec.LoadBalancerIP //nolint:staticcheck // users still set it
	return &core.LoadBalancerStatus{
		Ingress: []core.LoadBalancerIngress{{IP: cmp.Or(requestedIP, externalIP.String())}},
	}, nil
}

func (balancers) GetLoadBalancer(_ context.Context, _ string, s *core.Service) (*core.LoadBalancerStatus, bool, error) {
	return &s.Status.LoadBalancer, len(s.Status.LoadBalancer.Ingress) > 0, nil
}

func (balancers) GetLoadBalancerName(_ context.Context, _ string, s *core.Service) string {
	return string(s.UID)
}

func (balancers) UpdateLoadBalancer(context.Context, string, *core.Service, []*core.Node) error {
	return nil
}

func (balancers) EnsureLoadBalancerDeleted(context.Context, string, *core.Service) error { return nil }
