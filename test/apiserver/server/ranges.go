// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"path"
	"strings"

	networking "k8s.io/api/networking/v1"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
)

// These are the ranges of ClusterIPs.
const (
	// plainRange is for a server without a cluster. It is the same as in envtest.
	plainRange = "10.0.0.0/24"
	// widenedRange gives a cluster room for more Services if its first range is plainRange.
	widenedRange = "10.0.0.0/16"
	// clusterRange is for a new cluster. It is reserved, so that an operator that connects to a
	// Service does not reach a host of an ordinary private network. Pods and nodes are in
	// 240.64.0.0/10, and load balancers in 198.18.0.0/16, with the last two bytes of their ClusterIP.
	clusterRange = "240.0.0.0/16"
)

// defaultServiceRange returns the value for service-cluster-ip-range if the user has set none. A
// data directory keeps the range that it has, because its Services have their addresses there.
// keyPrefix begins all keys in the store.
func (p *parts) defaultServiceRange(keyPrefix string) string {
	if kv, _ := p.store.Get(path.Join("/", keyPrefix, "servicecidrs", "kubernetes")); kv != nil {
		// An encrypted object cannot be decoded here, but Kubernetes then still prefers it to the flag.
		var stored networking.ServiceCIDR
		if _, _, err := legacyscheme.Codecs.UniversalDeserializer().Decode(kv.Value, nil, &stored); err == nil {
			return strings.Join(stored.Spec.CIDRs, ",")
		}
	}

	if p.options.Cluster {
		return clusterRange
	}
	return plainRange
}
