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

// maxComparison is how long a call waits for reads that are likely to confirm two clusters.
const maxComparison = 2 * time.Second

// hasClusterOf reports whether two calls have one RESTMapper. If not, they may still use two clients for one cluster.
func (c *Call) hasClusterOf(other *Call) bool {
	return !reflect.ValueOf(c.Cluster).Comparable() || c.Cluster == other.Cluster
}

// unlessApart returns conflict, which is about a Namespace or CRD, unless c and a later call are
// for different clusters. Retained data is at stake, so their servers are asked first: only one of
// them has the holder, or its UIDs differ. If the answers cannot tell, the clients' configs decide.
func (c *Call) unlessApart(ctx context.Context, later *Call, holder Want, conflict error) error {
	if c.hasClusterOf(later) {
		return conflict
	}
	if later.isApartFrom(c) {
		return nil
	}

	likelyApart := serversDiffer(c.Client, later.Client)
	ctx, cancel := comparisonContext(ctx, likelyApart)
	defer cancel()
	ours, ourErr := c.ReadUID(ctx, holder)
	theirs, theirErr := later.ReadUID(ctx, holder)

	isOneObject := ourErr == nil && theirErr == nil && ours != "" && ours == theirs
	if likelyApart && !isOneObject {
		later.apart = append(later.apart, c)
		return nil
	}

	// The configs have not settled it, so both answers are needed.
	for _, err := range []error{ourErr, theirErr} {
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("%w (if the sets are in different clusters, both clients must be able to get %s: %w)", conflict, holder, err)
		}
	}
	onlyOneHasIt := (ourErr == nil) != (theirErr == nil)
	if onlyOneHasIt || ours != theirs {
		return nil
	}
	return conflict
}

// sharesChild reports whether two children of one name are known to be the same object. Such children are common in two clusters, so
// the servers are asked only if one call would take back the other's rule Retain.
func (c *Call) sharesChild(ctx context.Context, later *Call, our, their Want) bool {
	if c.hasClusterOf(later) {
		return true
	}
	if our.Retained == their.Retained || slices.Contains(later.silent, c) {
		return false
	}
	likelyApart := serversDiffer(c.Client, later.Client)
	ctx, cancel := comparisonContext(ctx, likelyApart)
	defer cancel()
	ours, ourErr := c.ReadUID(ctx, our)
	theirs, theirErr := later.ReadUID(ctx, their)
	if likelyApart && ctx.Err() != nil {
		later.silent = append(later.silent, c)
	}
	return ourErr == nil && theirErr == nil && ours != "" && ours == theirs // a fake client sets no UID
}

// isApartFrom reports whether c has taken an earlier call to be for another cluster.
func (c *Call) isApartFrom(earlier *Call) bool { return slices.Contains(c.apart, earlier) }

// comparisonContext keeps a cluster that hangs from using up the time of a call for another one.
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
