// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"errors"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/routing"
)

// The leader's lease is the Lease of ordinary leader election. All sharded replicas hold it
// together, for 36 s at a time, so that no manager without shards starts to work beside them.
// runWithLeases provides a replica that is not started, a fake server and a fake clock.

// Only the last sharded replica may release the lease when it stops.
func TestReleaseOfTheLeadersLease(t *testing.T) {
	heldByUnsharded := leaseState{Holder: "plain", Seconds: 15}
	tests := map[string]struct {
		prepare func(leaseFixture)
		want    leaseState
		wantErr bool
	}{
		"the last replica": {prepare: func(leaseFixture) {}, want: releasedLease},
		"another replica runs": {
			prepare: func(f leaseFixture) { f.putLease("second", leaseState{Holder: "other", Seconds: 10}) },
			want:    heldByAllReplicas,
		},
		"another replica starts during the release": {
			prepare: func(f leaseFixture) {
				f.beforeRequests("PUT", func() { f.putLease(leaderLeaseName, heldByAllReplicas) })
			},
			want: heldByAllReplicas,
		},
		"an unsharded leader has taken the lease": {
			prepare: func(f leaseFixture) { f.putLease(leaderLeaseName, heldByUnsharded) },
			want:    heldByUnsharded,
		},
		"the other replicas cannot be listed": {
			prepare: func(f leaseFixture) {
				f.beforeRequests("LIST", func() { f.server.Refuse("leases", errors.New("down")) })
			},
			want:    heldByAllReplicas,
			wantErr: true,
		},
	}
	for name, tc := range tests {
		runWithLeases(t, name, func(f leaseFixture) {
			f.holdLeaderLease(noUnshardedLeader)
			f.putLease("released", releasedLease) // must not count as a running replica
			tc.prepare(f)

			err := f.leader.release(f.Context(), f.leases)

			if (err != nil) != tc.wantErr {
				f.Errorf("release returned %v, want an error: %t", err, tc.wantErr)
			}
			f.wantLease(leaderLeaseName, tc.want)
		})
	}
}

// After its first renewal, a replica no longer reads the lease. It must still notice changes.
func TestLeadersLeaseIsChangedByOthers(t *testing.T) {
	acquireAndRenew := func(f leaseFixture) {
		f.holdLeaderLease(noUnshardedLeader)
		f.holdLeaderLease(noUnshardedLeader)
	}
	durations := map[string]struct{ theirSeconds, wantSeconds int32 }{
		"a shorter duration is raised": {theirSeconds: 35, wantSeconds: 36},
		"a longer duration is kept":    {theirSeconds: 60, wantSeconds: 60},
	}
	for name, tc := range durations {
		runWithLeases(t, name, func(f leaseFixture) {
			acquireAndRenew(f)
			f.putLease(leaderLeaseName, leaseState{Holder: routing.AllReplicas, Seconds: tc.theirSeconds})

			f.holdLeaderLease(noUnshardedLeader)

			f.wantLease(leaderLeaseName, leaseState{Holder: routing.AllReplicas, Seconds: tc.wantSeconds})
		})
	}

	runWithLeases(t, "an unsharded leader keeps the lease until it expires", func(f leaseFixture) {
		const unshardedLeader = "plain"
		acquireAndRenew(f)
		f.putLease(leaderLeaseName, leaseState{Holder: unshardedLeader, Seconds: 36})

		// Both attempts must report the other leader.
		f.holdLeaderLease(unshardedLeader)
		time.Sleep(35 * time.Second)
		f.holdLeaderLease(unshardedLeader)
		expect.Equal(f, "may write shard leases", f.leader.coversUntil().After(time.Now()), false)

		time.Sleep(time.Second)
		f.holdLeaderLease(noUnshardedLeader)
		f.wantLease(leaderLeaseName, heldByAllReplicas)
	})
}

// Only an acquisition sets acquireTime and counts as a transition. A renewal does neither.
func TestFreeLeaseOfTheLeaderIsTakenOnce(t *testing.T) {
	runWithLeases(t, "and renewed with one request", func(f leaseFixture) {
		// The first pass creates the lease. The second takes it again after the release.
		for wantTransitions := range int32(2) {
			began := time.Now()
			for range 3 {
				f.server.Forget() // resets the request count
				f.holdLeaderLease(noUnshardedLeader)
				time.Sleep(time.Second)
			}

			spec := f.storedLease(leaderLeaseName).Spec
			expect.Equal(f, "requests of the last renewal", f.server.Count(""), 1)
			expect.Equal(f, "leaseTransitions", spec.LeaseTransitions, &wantTransitions)
			expect.Equal(f, "acquireTime", spec.AcquireTime.Time, began)
			expect.Equal(f, "renewTime", spec.RenewTime.Time, began.Add(2*time.Second))

			// A release reports a failure of its read or its write, and can be repeated.
			for _, verb := range []string{"GET", "PUT"} {
				f.failRequests(verb)
				f.wantServerError(f.leader.release(f.Context(), f.leases))
			}
			f.server.Intercept(nil)
			f.must(f.leader.release(f.Context(), f.leases))
		}
	})
}
