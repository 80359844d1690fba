// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"math"
	"net/http"
	"slices"
	"time"

	coordination "k8s.io/api/coordination/v1"
	networking "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	genericapiserver "k8s.io/apiserver/pkg/server"

	"github.com/wherry-dev/wherry/test/apiserver/controllers"
	"github.com/wherry-dev/wherry/test/apiserver/internal/egress"
	"github.com/wherry-dev/wherry/test/apiserver/internal/nodes"
)

// clusterSeeds returns what a cluster whose pods run has from the first moment: its nodes, a storage class and room for
// Services. Every server has the lease by which kube-controller-manager shows that it runs, or has none, because other ReplicaSet
// controllers look there for a rival.
func (p *parts) clusterSeeds() []seeded {
	lease := seeded{resource: schema.GroupResource{Group: coordination.GroupName, Resource: "leases"}}
	lease.absent = !slices.Contains(p.options.controllerNames(), controllers.ReplicaSets)
	lease.add(metav1.NamespaceSystem, &coordination.Lease{
		ObjectMeta: metav1.ObjectMeta{Name: controllers.ManagerName},
		// Nobody renews it: an idle server should not write.
		Spec: coordination.LeaseSpec{HolderIdentity: new("apiserver"), LeaseDurationSeconds: new(int32(math.MaxInt32)), RenewTime: new(metav1.NowMicro())},
	})
	if !p.options.Cluster {
		return []seeded{lease}
	}
	all := seeded{resource: schema.GroupResource{Resource: "nodes"}}
	named, _ := nodes.Parse(p.options.Nodes) // validate has seen to it that they can be read
	for _, n := range named {
		nodes.Register(n, metav1.NewTime(time.Now()))
		all.add("", n)
	}
	classes := seeded{resource: schema.GroupResource{Group: "storage.k8s.io", Resource: "storageclasses"}}
	classes.add("", controllers.StorageClass())
	return []seeded{lease, all, classes, p.moreServices()}
}

// moreServices returns a second range of ClusterIPs if the first is that of a plain server. The first cannot simply be larger, because
// Kubernetes keeps the one that a data folder has. A NO_PROXY that lists only the first would no longer serve for Options.Services.
func (p *parts) moreServices() seeded {
	ranges := seeded{resource: schema.GroupResource{Group: networking.GroupName, Resource: "servicecidrs"}}
	needsFirst := len(p.options.Services) > 0 && !egress.IsProxied("10.0.0.1") && egress.IsProxied("10.0.255.1")
	if p.flags.ServiceClusterIPRanges == plainRange && !needsFirst {
		ranges.add("", &networking.ServiceCIDR{
			ObjectMeta: metav1.ObjectMeta{Name: "more-services"},
			Spec:       networking.ServiceCIDRSpec{CIDRs: []string{widenedRange}},
		})
	}
	return ranges
}

// refuseContainers has requests refused that need a container, such as for its log.
func refuseContainers(c *genericapiserver.Config) {
	build := c.BuildHandlerChainFunc
	c.BuildHandlerChainFunc = func(next http.Handler, c *genericapiserver.Config) http.Handler {
		return build(nodes.RefuseContainerRequests(next), c)
	}
}
