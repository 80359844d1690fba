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

// leaderLease is the lease for which replicas without shards compete. Replicas with shards hold it together, and for
// longer than the lease of any shard. Only coversUntil is safe for concurrent use.
type leaderLease struct {
	client client.Client
	key    client.ObjectKey
	labels map[string]string
	timing leaderelection.Timing

	seen    sighting                  // of a leader
	seconds int32                     // the duration in the lease; 0 if it must be read
	renewed atomic.Pointer[time.Time] // when the last successful renewal was sent
}

// margin is for how long one renewal allows renewals of the leases of shards.
func (l *leaderLease) margin() time.Duration { return 2 * l.timing.RenewDeadline }

// coversUntil returns the latest time at which a shard's lease can be written, so that it ends before this one.
func (l *leaderLease) coversUntil() time.Time {
	return ptr.Deref(l.renewed.Load(), time.Time{}).Add(l.margin())
}

// hold acquires or renews the lease. If a replica without shards has it, hold returns its identity.
func (l *leaderLease) hold(ctx context.Context) (leader string, err error) {
	sent := time.Now()
	if l.seconds == 0 || l.renew(ctx) != nil {
		l.seconds = 0
		if leader, err = l.acquire(ctx); leader != "" || err != nil {
			return leader, err
		}
	}
	l.renewed.Store(&sent)
	return "", nil
}

// renew tests the holder instead of the resourceVersion, so that replicas do not conflict with each other.
func (l *leaderLease) renew(ctx context.Context) error {
	patch := fmt.Appendf(nil, `[{"op":"test","path":"/spec/holderIdentity","value":%q},
		{"op":"test","path":"/spec/leaseDurationSeconds","value":%d}, {"op":"add","path":"/spec/renewTime","value":%q}]`,
		routing.AllReplicas, l.seconds, time.Now().UTC().Format(metav1.RFC3339Micro))
	return l.client.Patch(ctx, l.empty(), client.RawPatch(types.JSONPatchType, patch))
}

func (l *leaderLease) acquire(ctx context.Context) (leader string, err error) {
	lease := l.empty()
	err = l.client.Get(ctx, l.key, lease)
	if client.IgnoreNotFound(err) != nil {
		return "", err
	}
	// One second more, because client-go does not notice a second renewal within a second.
	needed := seconds(l.margin()+l.timing.LeaseDuration) + 1
	spec := &lease.Spec
	switch l.seen = l.seen.next(lease); {
	case l.seen.holder == routing.AllReplicas && ptr.Deref(spec.LeaseDurationSeconds, 0) >= needed:
		l.seconds = *spec.LeaseDurationSeconds
		return "", l.renew(ctx)
	case l.seen.holder == routing.AllReplicas: // of replicas with a shorter timing
	case l.seen.holder != "" && time.Now().Before(l.seen.end(lease)):
		return l.seen.holder, nil
	default:
		spec.AcquireTime, spec.LeaseTransitions = new(metav1.NowMicro()), new(ptr.Deref(spec.LeaseTransitions, -1)+1)
	}
	spec.HolderIdentity, spec.LeaseDurationSeconds, spec.RenewTime = new(routing.AllReplicas), &needed, new(metav1.NowMicro())
	if apierrors.IsNotFound(err) {
		lease.Labels = maps.Clone(l.labels)
		return "", l.client.Create(ctx, lease)
	}
	return "", l.client.Update(ctx, lease)
}

// release releases the lease if no replica and no shard has one. A replica that starts after the list renews this lease
// before it takes a shard, so that either its renewal or this update fails.
func (l *leaderLease) release(ctx context.Context, others *leases) error {
	lease := l.empty()
	if err := l.client.Get(ctx, l.key, lease); err != nil || ptr.Deref(lease.Spec.HolderIdentity, "") != routing.AllReplicas {
		return client.IgnoreNotFound(err)
	}
	list, err := others.list(ctx)
	if err != nil || slices.ContainsFunc(list.Items, func(o coordinationv1.Lease) bool { return ptr.Deref(o.Spec.HolderIdentity, "") != "" }) {
		return err
	}
	lease.Spec.HolderIdentity, lease.Spec.LeaseDurationSeconds = new(""), new(int32(1))
	if err := l.client.Update(ctx, lease); !apierrors.IsConflict(err) {
		return err
	}
	return nil
}

func (l *leaderLease) empty() *coordinationv1.Lease {
	return &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: l.key.Namespace, Name: l.key.Name}}
}
