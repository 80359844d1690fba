// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/routing"
	"github.com/wherry-dev/wherry/manager/leaderelection"
)

// leaderLease keeps sharded and unsharded replicas from working at the same time. Both run during
// the rollout that turns sharding on or off, and would otherwise reconcile the same objects.
//
// An unsharded replica knows only ordinary leader election: it works while it holds the Lease named
// LeaderElectionID, which we call the leader's lease. To lock it out, the sharded replicas hold
// that lease jointly, under the shared identity routing.AllReplicas, and each of them renews it. An
// unsharded replica sees a leader that keeps renewing, and waits.
//
// This is safe only if the leader's lease outlasts every shard's lease, which two rules ensure:
//
//   - A replica writes a shard's lease only within margin after it has renewed the leader's lease.
//   - The leader's lease lasts for margin plus the duration of a shard's lease.
//
// For example, with a RenewDeadline of 10 s and a LeaseDuration of 15 s, margin is 20 s. After a
// renewal at second 0, the replica may renew its shards until second 20. Their leases then end by
// second 35, and the leader's lease ends at second 36 (acquire explains the extra second).
//
// Only coversUntil is safe for concurrent use.
type leaderLease struct {
	client client.Client
	key    client.ObjectKey
	labels map[string]string
	timing leaderelection.Timing

	// seen records when this replica last saw the lease change. acquire uses it to tell whether
	// another holder has let the lease expire.
	seen sighting

	// seconds is the leaseDurationSeconds of the stored lease, or 0 if the lease must be read
	// first (see hasJoined).
	seconds int32

	// renewedAt is when the last successful renewal was sent.
	renewedAt atomic.Pointer[time.Time]
}

// margin is how long shard leases may be written after each renewal of the leader's lease.
func (l *leaderLease) margin() time.Duration { return 2 * l.timing.RenewDeadline }

// coversUntil returns the latest time at which this replica may write a shard's lease without the
// risk that it outlasts the leader's lease. Before the first renewal, the result is in the past.
func (l *leaderLease) coversUntil() time.Time {
	return ptr.Deref(l.renewedAt.Load(), time.Time{}).Add(l.margin())
}

// hold acquires or renews the leader's lease on behalf of all sharded replicas. If an unsharded
// replica is the leader, hold leaves the lease alone and returns that replica's identity.
func (l *leaderLease) hold(ctx context.Context) (otherLeader string, err error) {
	sentAt := time.Now()
	if l.hasJoined() {
		renewErr := l.renew(ctx)
		if renewErr == nil {
			l.renewedAt.Store(&sentAt)
			return "", nil
		}

		// The holder or the duration may have changed, so start over by reading the lease. If the
		// problem lasts, acquire reports it.
		l.seconds = 0
	}

	otherLeader, err = l.acquire(ctx)
	acquired := err == nil && otherLeader == ""
	if acquired {
		l.renewedAt.Store(&sentAt)
	}
	return otherLeader, err
}

// hasJoined reports whether this replica has seen the lease held by the sharded replicas, in which
// case it can try to renew the lease without reading it again.
func (l *leaderLease) hasJoined() bool { return l.seconds != 0 }

// renew sets the renewTime, provided that the sharded replicas still hold the lease and its
// duration is still l.seconds.
//
// All replicas renew the same lease, so their Updates would conflict with each other. renew
// therefore sends a JSON patch that tests the holder and the duration instead of the
// resourceVersion.
func (l *leaderLease) renew(ctx context.Context) error {
	patch := fmt.Appendf(nil, `[{"op":"test","path":"/spec/holderIdentity","value":%q},
		{"op":"test","path":"/spec/leaseDurationSeconds","value":%d}, {"op":"add","path":"/spec/renewTime","value":%q}]`,
		routing.AllReplicas, l.seconds, time.Now().UTC().Format(metav1.RFC3339Micro))
	return l.client.Patch(ctx, l.empty(), client.RawPatch(types.JSONPatchType, patch))
}

// acquire reads the lease and takes it for the sharded replicas if it is missing, free or expired.
// If other sharded replicas hold it, acquire joins them. If an unsharded replica holds it, acquire
// returns that replica's identity.
func (l *leaderLease) acquire(ctx context.Context) (otherLeader string, err error) {
	lease := l.empty()
	err = l.client.Get(ctx, l.key, lease)
	if client.IgnoreNotFound(err) != nil {
		return "", err
	}
	exists := err == nil

	// Add one second, because client-go's leader election compares renewal times in whole seconds. If
	// two renewals fall within the same second, a waiting replica counts from the first, and would
	// take over up to a second early.
	minSeconds := seconds(l.margin()+l.timing.LeaseDuration) + 1

	spec := &lease.Spec
	l.seen = l.seen.next(lease)
	switch {
	case l.seen.holder == routing.AllReplicas && ptr.Deref(spec.LeaseDurationSeconds, 0) >= minSeconds:
		l.seconds = *spec.LeaseDurationSeconds
		return "", l.renew(ctx)
	case l.seen.holder == routing.AllReplicas:
		// The other replicas use shorter timings, so their duration does not cover this replica's
		// shards. The Update below raises it.
	case l.seen.holder != "" && time.Now().Before(l.seen.end(lease)):
		return l.seen.holder, nil
	default:
		// The lease is missing, free or expired. A new lease starts with 0 transitions.
		spec.AcquireTime = new(metav1.NowMicro())
		spec.LeaseTransitions = new(ptr.Deref(spec.LeaseTransitions, -1) + 1)
	}

	spec.HolderIdentity = new(routing.AllReplicas)
	spec.LeaseDurationSeconds = &minSeconds
	spec.RenewTime = new(metav1.NowMicro())
	if !exists {
		lease.Labels = maps.Clone(l.labels)
		return "", l.client.Create(ctx, lease)
	}
	return "", l.client.Update(ctx, lease)
}

// release frees the leader's lease when the last sharded replica stops, so that an unsharded
// replica doesn't have to wait for it to expire. It does nothing while any replica or shard still
// holds a lease of its own.
//
// It is safe for another replica to start just after release has listed those leases, because that
// replica renews the leader's lease before it takes a shard. If its renewal comes first, the Update
// here conflicts and the lease stays held. If the Update comes first, the renewal fails its test of
// the holder, and the new replica must acquire the lease in the usual way.
func (l *leaderLease) release(ctx context.Context, others *leases) error {
	lease := l.empty()
	if err := l.client.Get(ctx, l.key, lease); err != nil {
		return client.IgnoreNotFound(err)
	}
	if ptr.Deref(lease.Spec.HolderIdentity, "") != routing.AllReplicas {
		return nil
	}

	list, err := others.list(ctx)
	if err != nil {
		return err
	}
	isHeld := func(other coordinationv1.Lease) bool { return ptr.Deref(other.Spec.HolderIdentity, "") != "" }
	if slices.ContainsFunc(list.Items, isHeld) {
		return nil
	}

	lease.Spec.HolderIdentity = new("")
	lease.Spec.LeaseDurationSeconds = new(int32(1))
	err = l.client.Update(ctx, lease)
	if apierrors.IsConflict(err) {
		return nil // another replica has written the lease since the Get
	}
	return err
}

func (l *leaderLease) empty() *coordinationv1.Lease {
	return &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: l.key.Namespace, Name: l.key.Name}}
}
