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

// startLoadBalancers gives an address to each Service of type LoadBalancer that names no class.
func startLoadBalancers(s *Set) error {
	c, err := service.New(cloud{}, s.client, s.shared.Core().V1().Services(), s.shared.Core().V1().Nodes(), "simulated", feature.DefaultFeatureGate)
	if err != nil {
		return err
	}
	s.running.Go(func() { c.Run(s.ctx, 1, metrics.NewControllerManagerMetrics(ManagerName)) })
	return nil
}

// cloud has only load balancers. The controller calls no method of the interface but those below.
type cloud struct{ cloudprovider.Interface }

func (cloud) ProviderName() string                             { return provisioner }
func (cloud) LoadBalancer() (cloudprovider.LoadBalancer, bool) { return balancers{}, true }

// balancers are load balancers that consist of an address.
type balancers struct{}

// EnsureLoadBalancer returns the address that the Service asks for, or one that is reserved for tests. That ends like the
// ClusterIP, so it is unique and survives a restart.
func (balancers) EnsureLoadBalancer(_ context.Context, _ string, s *core.Service, _ []*core.Node) (*core.LoadBalancerStatus, error) {
	inner, err := netip.ParseAddr(s.Spec.ClusterIP)
	if err != nil {
		return nil, err
	}
	b := inner.As16()
	outer := netip.AddrFrom4([4]byte{198, 18, b[14], b[15]})
	return &core.LoadBalancerStatus{Ingress: []core.LoadBalancerIngress{{IP: cmp.Or(s.Spec.LoadBalancerIP, outer.String())}}}, nil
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
