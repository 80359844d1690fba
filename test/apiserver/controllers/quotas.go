// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/quota/v1/generic"
	"k8s.io/client-go/informers"
	"k8s.io/kubernetes/pkg/controller"
	"k8s.io/kubernetes/pkg/controller/resourcequota"
	"k8s.io/kubernetes/pkg/quota/v1/install"
)

const (
	// quotaDiscoveryPeriod is how often the quota controller looks for new kinds, such as those added
	// by a CRD. Kubernetes uses 30 seconds.
	quotaDiscoveryPeriod = 5 * time.Second

	// quotaResyncPeriod is how often the usage of all quotas is recounted. Kubernetes' 5 minutes would
	// be too long here, because a quota on a new kind has to wait for the next recount.
	//
	// The period must not be very short either, because a recount misses any object that has been
	// admitted but not yet stored, and the quota then allows one object too many.
	quotaResyncPeriod = 10 * time.Second
)

// startQuotas starts the controller that maintains the status of ResourceQuotas, which admission
// relies on to enforce them.
func startQuotas(s *Set) error {
	factory := quotaInformers{typed: s.shared, metadata: s.metadata}
	config, err := install.NewQuotaConfigurationForControllers(generic.ListerFuncForResourceFunc(factory.ForResource), s.shared)
	if err != nil {
		return err
	}

	discover := s.client.Discovery().ServerPreferredNamespacedResources
	c, err := resourcequota.NewController(s.ctx, &resourcequota.ControllerOptions{
		QuotaClient:               s.client.CoreV1(),
		ResourceQuotaInformer:     s.shared.Core().V1().ResourceQuotas(),
		InformerFactory:           factory,
		InformersStarted:          s.started,
		DiscoveryFunc:             discover,
		Registry:                  generic.NewRegistry(config.Evaluators()),
		IgnoredResourcesFunc:      config.IgnoredResources,
		UpdateFilter:              install.DefaultUpdateFilter(),
		ResyncPeriod:              controller.StaticResyncPeriodFunc(quotaResyncPeriod),
		ReplenishmentResyncPeriod: controller.NoResyncPeriodFunc,
	})
	if err != nil {
		return err
	}

	s.running.Go(func() { c.Run(s.ctx, workers) })
	s.running.Go(func() {
		// Sync keeps the controller's list of kinds up to date. Delay its first run, which would pause
		// the workers for nothing, since NewController has only just discovered the kinds.
		select {
		case <-time.After(quotaDiscoveryPeriod):
			c.Sync(s.ctx, discover, quotaDiscoveryPeriod)
		case <-s.ctx.Done():
		}
	})
	return nil
}

// quotaInformers is the quota controller's informer factory. It saves memory by reusing the
// informers of the other controllers.
type quotaInformers struct {
	typed    informers.SharedInformerFactory
	metadata metadataOnly
}

func (q quotaInformers) ForResource(resource schema.GroupVersionResource) (informers.GenericInformer, error) {
	// Kubernetes' quota evaluators read the spec of these kinds. For all other kinds they merely count
	// objects, so metadata is enough.
	switch resource.GroupResource().String() {
	case "pods", "services", "persistentvolumeclaims", "resourceclaims.resource.k8s.io":
		return q.typed.ForResource(resource)
	}
	return q.metadata.ForResource(resource)
}

func (q quotaInformers) Start(stop <-chan struct{}) {
	q.typed.Start(stop)
	q.metadata.Start(stop)
}
