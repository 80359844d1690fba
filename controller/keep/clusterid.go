// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"
	"sync/atomic"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/provider"
)

// A ClusterID identifies the cluster whose objects an operator reconciles, so that [External] can
// tell its resources from those of another cluster. The ID is the UID of the Namespace kube-system,
// which differs in a cluster that was filled from git or from a backup of objects, but not in one
// that was restored from an etcd snapshot.
//
// The zero value is ready to use, and is safe for concurrent use. Share one among all reconciles,
// because it reads the UID only once.
type ClusterID struct {
	// Override replaces the UID, for an operator that may not get the Namespace kube-system. Set it
	// from a flag named --cluster-id, which the status asks for in that case. Each cluster needs its own
	// value. The value "none" turns the check off, for a provider that cannot store a tag.
	Override string

	uid atomic.Pointer[string]
}

// Get returns the ID, or "" if Override is "none". If the operator may not read the ID, Get returns
// [Stalled] with the reason ClusterUnknown.
func (id *ClusterID) Get(ctx context.Context, c client.Client) (string, error) {
	if id.Override == "none" {
		return "", nil
	}
	if id.Override != "" {
		return id.Override, nil
	}
	if uid := id.uid.Load(); uid != nil {
		return *uid, nil
	}

	uid, err := provider.ReadClusterUID(ctx, c)
	if err != nil {
		return "", err
	}
	id.uid.Store(&uid)
	return uid, nil
}
