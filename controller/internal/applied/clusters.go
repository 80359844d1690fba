// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// maxComparison limits the reads that compare an object on two servers, if the clients' configs
// already suggest different clusters.
const maxComparison = 2 * time.Second

// hasClusterOf reports whether c and other use the same RESTMapper, and thus the same cluster.
// Wrappers of a client pass its mapper on. Mappers that cannot be compared count as the same.
//
// A false result proves nothing, because two clients for one cluster can have separate mappers.
func (c *Call) hasClusterOf(other *Call) bool {
	return !reflect.ValueOf(c.Cluster).Comparable() || c.Cluster == other.Cluster
}

// errorIfSameCluster returns conflict, unless c and the later call are for different clusters.
// The conflict is about holder, a Namespace or CRD whose deletion would destroy retained data.
//
// Because data is at stake, both servers are asked for holder. The clusters differ if only one has
// it, or if its UIDs differ. If the responses are inconclusive, the clients' configs decide.
func (c *Call) errorIfSameCluster(ctx context.Context, later *Call, holder Want, conflict error) error {
	if c.hasClusterOf(later) {
		return conflict
	}
	if later.isApartFrom(c) {
		return nil
	}

	likelyApart := serversDiffer(c.Client, later.Client)
	ctx, cancel := comparisonContext(ctx, likelyApart)
	defer cancel()
	ourUID, ourErr := c.ReadUID(ctx, holder)
	theirUID, theirErr := later.ReadUID(ctx, holder)

	isOneObject := ourErr == nil && theirErr == nil && ourUID != "" && ourUID == theirUID
	if likelyApart && !isOneObject {
		later.otherClusterCalls = append(later.otherClusterCalls, c)
		return nil
	}

	// The configs have not settled it, so both answers are needed.
	for _, err := range []error{ourErr, theirErr} {
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("%w (if the sets are in different clusters, both clients must be able to get %s: %w)", conflict, holder, err)
		}
	}

	onlyOneHasIt := (ourErr == nil) != (theirErr == nil)
	if onlyOneHasIt || ourUID != theirUID {
		return nil
	}
	return conflict
}

// isSameObject reports whether ourChild and theirChild, which have the same name, are known to be
// the same object. Equal names in two clusters are common, so the servers are asked only if it
// matters for data: when just one of the calls has the rule Retain, which the other would undo.
func (c *Call) isSameObject(ctx context.Context, later *Call, ourChild, theirChild Want) bool {
	if c.hasClusterOf(later) {
		return true
	}
	if ourChild.Retained == theirChild.Retained || slices.Contains(later.timedOutCalls, c) {
		return false
	}

	likelyApart := serversDiffer(c.Client, later.Client)
	ctx, cancel := comparisonContext(ctx, likelyApart)
	defer cancel()
	ourUID, ourErr := c.ReadUID(ctx, ourChild)
	theirUID, theirErr := later.ReadUID(ctx, theirChild)
	if likelyApart && ctx.Err() != nil {
		later.timedOutCalls = append(later.timedOutCalls, c)
	}

	// Two empty UIDs prove nothing, because a fake client sets none.
	return ourErr == nil && theirErr == nil && ourUID != "" && ourUID == theirUID
}

// isApartFrom reports whether earlier has been found to be for another cluster than c.
func (c *Call) isApartFrom(earlier *Call) bool { return slices.Contains(c.otherClusterCalls, earlier) }

// comparisonContext returns the context for reading an object from both servers. If they are
// probably different clusters, it has a short timeout, so that an unresponsive cluster cannot use
// up the time of a call for the other one.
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
