// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/leaderelection"
)

// A replica's right to write the Lease of a shard depends on two other Leases: its own, and the
// leader's lease, which all replicas hold together. Without that right, the shard's lock returns
// errNotAdmitted. runWithLeases provides a replica that is not started, on a fake clock.
const (
	// A shard may be acquired for this long after a renewal of the replica's own lease.
	replicaLeaseDuration = 10 * time.Second
	// A shard may be acquired or renewed for this long after a renewal of the leader's lease.
	leaderLeaseMargin = 20 * time.Second
)

// renewalAfter returns the record that renews a lease which has been held for the given time.
func renewalAfter(held time.Duration) leaderelection.Record {
	now := time.Now()
	return leaderelection.Record{HolderIdentity: "me", AcquireTime: now.Add(-held), RenewTime: now}
}

// acquisition returns the record that acquires a lease now.
func acquisition() leaderelection.Record { return renewalAfter(0) }

func TestShardNeedsTheOtherLeases(t *testing.T) {
	runWithLeases(t, "an expired replica lease allows renewing but not acquiring", func(f leaseFixture) {
		lock := f.acquirableShardLock()
		f.must(lock.Create(f.Context(), acquisition()))

		time.Sleep(replicaLeaseDuration)

		f.must(lock.Update(f.Context(), renewalAfter(replicaLeaseDuration)))
		expect.ErrorIs(f, "Update", lock.Update(f.Context(), acquisition()), errNotAdmitted)
		expect.ErrorIs(f, "Create", lock.Create(f.Context(), acquisition()), errNotAdmitted)
	})

	runWithLeases(t, "a recreated replica lease does not count until it is listed", func(f leaseFixture) {
		lock := f.acquirableShardLock()

		f.server.Remove("leases", "ns", f.leases.leaseName)
		f.must(f.leases.renew(f.Context()))

		expect.ErrorIs(f, "Create", lock.Create(f.Context(), acquisition()), errNotAdmitted)
	})

	runWithLeases(t, "a stale leader's lease allows only a release", func(f leaseFixture) {
		const tooLong = leaderLeaseMargin + time.Second
		lock := f.acquirableShardLock()
		f.must(lock.Create(f.Context(), acquisition()))

		time.Sleep(tooLong)

		expect.ErrorIs(f, "renewal", lock.Update(f.Context(), renewalAfter(tooLong)), errNotAdmitted)
		expect.ErrorIs(f, "release", lock.Update(f.Context(), leaderelection.Record{}), nil)
	})

	const almostExpired = replicaLeaseDuration - time.Second
	runWithLeases(t, "a slow renewal may outlast the replica's lease", func(f leaseFixture) {
		lock := f.acquirableShardLock()
		f.must(lock.Create(f.Context(), acquisition()))
		time.Sleep(almostExpired)
		f.server.Forget() // makes the renewal the first recorded request
		f.beforeRequests("PUT", func() {
			time.Sleep(2 * time.Second)
			expect.ErrorIs(f, "context of the renewal", f.server.Requests()[0].HTTP.Context().Err(), nil)
		})

		f.must(lock.Update(f.Context(), renewalAfter(almostExpired)))
	})

	runWithLeases(t, "a hanging acquisition ends with the replica's lease", func(f leaseFixture) {
		lock := f.acquirableShardLock()
		began := time.Now()
		time.Sleep(almostExpired)
		f.server.Intercept(func(req *servertest.Request, _ func() (*http.Response, error)) (*http.Response, error) {
			<-req.HTTP.Context().Done()
			return nil, req.HTTP.Context().Err()
		})

		err := lock.Create(f.Context(), acquisition())

		expect.ErrorIs(f, "Create", err, context.Canceled)
		expect.Equal(f, "time until Create returned", time.Since(began), replicaLeaseDuration)
	})
}

func TestFailedRequestsExtendNoLease(t *testing.T) {
	free := leaseState{Seconds: 36}
	leaderTests := map[string]struct {
		stored      *leaseState
		failingVerb string
	}{
		"reading the leader's lease":  {stored: &free, failingVerb: "GET"},
		"taking the leader's lease":   {stored: &free, failingVerb: "PUT"},
		"renewing the leader's lease": {stored: &heldByAllReplicas, failingVerb: "PATCH"},
		"creating the leader's lease": {stored: nil, failingVerb: "POST"},
	}
	for name, tc := range leaderTests {
		runWithLeases(t, name, func(f leaseFixture) {
			if tc.stored != nil {
				f.putLease(leaderLeaseName, *tc.stored)
			}
			f.failRequests(tc.failingVerb)

			_, err := f.leader.hold(f.Context())

			f.wantServerError(err)
			expect.Equal(f, "may write shard leases", f.leader.coversUntil().After(time.Now()), false)
		})
	}

	for _, verb := range []string{"PATCH", "POST"} {
		runWithLeases(t, verb+" of the replica's lease", func(f leaseFixture) {
			f.failRequests(verb)

			f.wantServerError(f.leases.renew(f.Context()))

			f.surveyLeases()
			expect.Equal(f, "last renewal", f.leases.renewed.Load(), nil)
			expect.Equal(f, "admitted until", f.admittedUntil(), time.Time{})
		})
	}

	runWithLeases(t, "creating a shard's lease", func(f leaseFixture) {
		lock := f.acquirableShardLock()
		record := leaderelection.Record{HolderIdentity: "me", RenewTime: time.Now()}
		f.failRequests("POST")

		f.wantServerError(lock.Create(f.Context(), record))
		expect.Equal(f, "shard 0 is shown as acquired", f.acquiredSince(f.latest.Load(), 0), false)

		// If the shard counted as acquired, this renewal would be allowed.
		time.Sleep(replicaLeaseDuration)
		expect.ErrorIs(f, "Update", lock.Update(f.Context(), record), errNotAdmitted)
	})
}

// Others may see a renewal before its response arrives, so the latency is deducted from the lease.
func TestLeasesCountFromWhenTheyWereSent(t *testing.T) {
	runWithLeases(t, "slow answers", func(f leaseFixture) {
		const latency = time.Second
		f.acquirableShardLock() // creates both leases
		f.beforeRequests("", func() { time.Sleep(latency) })

		f.holdLeaderLease(noUnshardedLeader) // a read and a patch
		expect.Equal(f, "time left to renew", time.Until(f.leader.coversUntil()), leaderLeaseMargin-2*latency)

		f.must(f.leases.renew(f.Context()))
		expect.Equal(f, "time left to acquire", time.Until(f.admittedUntil()), replicaLeaseDuration-latency)
	})
}

// A survey is the replica's periodic List of leases. If it has already seen the very same record,
// Get says when, so that a new owner need not wait for a whole lease duration again.
func TestLockKnowsOnlyTheRecordThatWasSurveyed(t *testing.T) {
	tests := map[string]struct {
		nextHolder   string
		renewedAfter time.Duration
		wantSeen     bool
	}{
		"the same record": {nextHolder: "first", wantSeen: true},
		"another holder":  {nextHolder: "second", wantSeen: false},
		"renewed since":   {nextHolder: "first", renewedAfter: time.Second, wantSeen: false},
	}
	for name, tc := range tests {
		runWithLeases(t, name, func(f leaseFixture) {
			f.putLease("op-shard-0", leaseState{Holder: "first", Seconds: 15})
			lock := f.acquirableShardLock() // makes a survey
			var wantSeenAt time.Time
			if tc.wantSeen {
				wantSeenAt = time.Now()
			}
			time.Sleep(tc.renewedAfter)
			f.putLease("op-shard-0", leaseState{Holder: tc.nextHolder, Seconds: 15})
			time.Sleep(time.Second)

			got, err := lock.Get(f.Context())

			f.must(err)
			expect.Equal(f, "SeenAt", got.SeenAt, wantSeenAt)
		})
	}
}

// A replica that must wait acquires no shard, starts none, and stops those that it runs.
func TestWaitingReplicaTakesNoShard(t *testing.T) {
	reasonsToWait := map[string]func(*survey){
		"a replica with another shard count": func(s *survey) { s.conflict = "other" },
		"an unsharded leader":                func(s *survey) { s.leader = "other" },
		"no lease of its own":                func(s *survey) { s.own = "" },
	}
	for name, addReason := range reasonsToWait {
		runWithLeases(t, name, func(f leaseFixture) {
			// Having held the shard earlier must make no difference.
			lock := f.acquirableShardLock()
			f.must(lock.Create(f.Context(), leaderelection.Record{}))
			f.server.Remove("leases", "ns", "op-shard-0")
			stopped := false
			f.running[1] = &shard{cancel: func() { stopped = true }}
			addReason(f.latest.Load())

			err := lock.Create(f.Context(), leaderelection.Record{})
			f.balance(f.Context(), f.latest.Load())

			expect.ErrorIs(f, "acquiring shard 0", err, errNotAdmitted)
			expect.Equal(f, "number of started shards", len(f.running), 1)
			expect.Equal(f, "shard 1 is stopped", stopped, true)
			expect.Equal(f, "shard 1 counts as moved", f.running[1].moved, true)
		})
	}
}
