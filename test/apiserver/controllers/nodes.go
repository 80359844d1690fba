// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"time"

	"k8s.io/kubernetes/pkg/controller/nodelifecycle"
	"k8s.io/kubernetes/pkg/controller/tainteviction"

	"github.com/wherry-dev/wherry/test/apiserver/internal/nodes"
)

const (
	// nodePeriod is how often the state of nodes is looked at. Kubernetes' own value is five seconds.
	nodePeriod = time.Second
	// nodeGrace is how long a node may be silent. Simulated nodes always are: their kubelets renew no leases, and package
	// nodes says itself when one is unreachable.
	nodeGrace = 100 * 365 * 24 * time.Hour
	// How many nodes a second are emptied, and when that is slowed down. Kubernetes' own rate is one in ten seconds.
	emptiedRate        = 100
	largeCluster       = 50
	unhealthyThreshold = 0.55

	kubeletWorkers = 8
)

// startNodeLifecycle taints nodes that are not ready or unreachable, and evicts the pods that do not tolerate it.
func startNodeLifecycle(s *Set) error {
	pods, all := s.shared.Core().V1().Pods(), s.shared.Core().V1().Nodes()
	c, err := nodelifecycle.NewNodeLifecycleController(s.ctx, nodelifecycle.ControllerOptions{
		LeaseInformer:               s.shared.Coordination().V1().Leases(),
		PodInformer:                 pods,
		NodeInformer:                all,
		DaemonSetInformer:           s.shared.Apps().V1().DaemonSets(),
		KubeClient:                  s.client,
		NodeMonitorPeriod:           nodePeriod,
		NodeStartupGracePeriod:      nodeGrace,
		NodeMonitorGracePeriod:      nodeGrace,
		EvictionLimiterQPS:          emptiedRate,
		SecondaryEvictionLimiterQPS: emptiedRate,
		LargeClusterThreshold:       largeCluster,
		UnhealthyZoneThreshold:      unhealthyThreshold,
	})
	if err != nil {
		return err
	}
	evictions, err := tainteviction.New(s.ctx, s.client, pods, all, "taint-eviction-controller")
	if err != nil {
		return err
	}
	s.running.Go(func() { c.Run(s.ctx) })
	s.running.Go(func() { evictions.Run(s.ctx) })
	return nil
}

// startKubelets simulates the nodes.
func startKubelets(s *Set) error {
	client, err := s.clientAs("kubelet")
	if err != nil {
		return err
	}
	k, err := nodes.New(client, s.client, s.shared)
	if err != nil {
		return err
	}
	s.running.Go(func() { k.Run(s.ctx, kubeletWorkers) })
	return nil
}
