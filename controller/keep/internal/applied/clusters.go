// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"context"
	"reflect"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
)

// Two Apply calls can conflict only if they write to the same cluster, but each may use its own
// client. This file works out whether two clients lead to the same cluster. The evidence is their
// RESTMappers, their configs, and the UIDs that their servers return for an object.

// maxComparison is the timeout for reading those UIDs if the configs already suggest different
// clusters.
const maxComparison = 2 * time.Second

// shareMapper reports whether two calls use the same RESTMapper, and therefore the same cluster.
// This works through client wrappers, which pass the mapper on. Mappers that are not comparable are
// assumed to be the same.
//
// A false result proves nothing, because two clients for one cluster can have separate mappers.
func shareMapper(earlier, later *Call) bool {
	return !reflect.ValueOf(earlier.Cluster).Comparable() || earlier.Cluster == later.Cluster
}

// knownToBeApart reports whether the later call has recorded that the earlier one targets another
// cluster. It must be called only from the later call's goroutine.
func knownToBeApart(earlier, later *Call) bool {
	return slices.Contains(later.otherClusterCalls, earlier)
}

// A clusterRelation describes whether two calls write to the same cluster.
type clusterRelation int

const (
	sameCluster    clusterRelation = iota // nothing tells the clusters apart
	apartByConfig                         // the clients' configs differ, and no response contradicts them
	apartByHolder                         // only one server has the holder, or its UIDs differ
	unknownCluster                        // the configs do not settle it, and a read has failed
)

// compareClusters determines whether the two calls write to the same cluster. It reads holder, a
// Namespace or CRD, through both clients and compares the UIDs. If the result is unknownCluster, it
// also returns the error from the read that failed.
func (s siblings) compareClusters(ctx context.Context, holder Want) (clusterRelation, error) {
	reads := s.readUIDs(ctx, holder, holder)
	if reads.likelyApart && !reads.foundOneObject() {
		return apartByConfig, nil
	}

	// The configs are inconclusive, so both responses are needed.
	for _, err := range []error{reads.earlierErr, reads.laterErr} {
		if err != nil && !apierrors.IsNotFound(err) {
			return unknownCluster, err
		}
	}

	onlyOneHasIt := (reads.earlierErr == nil) != (reads.laterErr == nil)
	if onlyOneHasIt || reads.earlierUID != reads.laterUID {
		return apartByHolder, nil
	}
	return sameCluster, nil
}

// uidReads holds the results of reading an object's UID through the clients of two calls.
type uidReads struct {
	earlierUID, laterUID types.UID
	earlierErr, laterErr error

	likelyApart bool // the clients' configs suggest different clusters
	timedOut    bool // the reads have used up the short time that they get if likelyApart is set
}

// readUIDs reads each child's UID from its own call's server.
func (s siblings) readUIDs(ctx context.Context, earlierChild, laterChild Want) uidReads {
	reads := uidReads{likelyApart: serversDiffer(s.earlier.Client, s.later.Client)}
	ctx, cancel := comparisonContext(ctx, reads.likelyApart)
	defer cancel()

	reads.earlierUID, reads.earlierErr = s.earlier.ReadUID(ctx, earlierChild)
	reads.laterUID, reads.laterErr = s.later.ReadUID(ctx, laterChild)
	reads.timedOut = reads.likelyApart && ctx.Err() != nil
	return reads
}

// foundOneObject reports whether both reads returned the same object. Two empty UIDs prove nothing,
// because a fake client does not set UIDs.
func (r uidReads) foundOneObject() bool {
	bothFound := r.earlierErr == nil && r.laterErr == nil
	return bothFound && r.earlierUID != "" && r.earlierUID == r.laterUID
}

// comparisonContext returns the context for reading an object from both servers. If they are
// probably different clusters, it sets a short timeout, so that an unresponsive cluster cannot
// exhaust the deadline of a call that targets the other one.
func comparisonContext(ctx context.Context, likelyApart bool) (context.Context, context.CancelFunc) {
	if !likelyApart {
		return ctx, func() {}
	}

	limit := maxComparison
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2)
	}
	return context.WithTimeout(ctx, limit)
}
