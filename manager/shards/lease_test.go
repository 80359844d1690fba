// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"slices"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Each replica announces itself with a Lease of its own, which lasts 10 s by default. In a survey,
// it lists the leases of all replicas and shards, and deletes the expired ones. runWithLeases
// provides a replica that is not started, a fake server and a fake clock.

func TestLeasesOfReplicas(t *testing.T) {
	runWithLeases(t, "renewals ignore the rate limit of the rest.Config", func(f leaseFixture) {
		began := time.Now()

		for range 2 * rest.DefaultBurst {
			f.must(f.leases.renew(f.Context()))
		}

		expect.Equal(f, "time waited", time.Since(began), 0)
	})

	runWithLeases(t, "a survey deletes only the expired leases of other replicas", func(f leaseFixture) {
		unlabelled := leaseState{Holder: "unlabelled", Seconds: 1}
		late := leaseState{Holder: "late", Seconds: 10} // is renewed just before its deletion
		longer := leaseState{Holder: "longer", Seconds: 11}
		f.must(f.leases.renew(f.Context()))
		f.putLease(leaderLeaseName, unlabelled)
		f.putLease("dead-1", leaseState{Holder: "dead-1", Seconds: 10})
		f.putLease("dead-2", leaseState{Holder: "dead-2", Seconds: 10})
		f.putLease("late", late)
		f.putLease("longer", longer)
		time.Sleep(time.Hour) // has no effect, as a lease's time counts from when it is first seen
		f.surveyLeases()
		time.Sleep(10 * time.Second)
		f.beforeRequests("DELETE leases ns late", func() { f.putLease("late", late) })

		got := f.surveyLeases().replicas

		want := []string{"late", "longer", f.leases.replica}
		expect.Equal(f, "replicas", slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
		f.wantLease("dead-1", deletedLease)
		f.wantLease("dead-2", deletedLease)
		f.wantLease("late", late)
		f.wantLease("longer", longer)
		f.wantLease(leaderLeaseName, unlabelled)
		f.wantLease(f.leases.leaseName, leaseState{Holder: f.leases.replica, Seconds: 10})
	})

	runWithLeases(t, "a survey fails if it cannot delete an expired lease", func(f leaseFixture) {
		f.putLease("expired", leaseState{Holder: "other", Seconds: 0})
		f.failRequests("DELETE")

		_, err := f.leases.survey(f.Context())

		f.wantServerError(err)
	})
}

func TestSurveyIsDueWhenTheFirstLeaseExpires(t *testing.T) {
	runWithLeases(t, "a renewal postpones it", func(f leaseFixture) {
		shortLease := leaseState{Holder: "a", Seconds: 3}
		f.putLease("a", shortLease)
		f.putLease("b", leaseState{Holder: "b", Seconds: 8})
		f.putLease("released", releasedLease) // neither counts nor is deleted
		f.surveyLeases()

		time.Sleep(2 * time.Second)
		expect.Equal(f, "time to the next survey", time.Until(f.surveyLeases().expires), time.Second)

		f.putLease("a", shortLease)
		expect.Equal(f, "time after a renewal", time.Until(f.surveyLeases().expires), 3*time.Second)
		f.wantLease("released", releasedLease)
	})
}

// surveyedLease describes a valid Lease of a replica or, if shard is set, of a shard.
type surveyedLease struct {
	holder       string
	count, shard string // the values of the labels
	created      int64  // in seconds
}

func (l surveyedLease) build() *coordinationv1.Lease {
	return &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{
			CreationTimestamp: metav1.Unix(l.created, 0),
			Labels:            map[string]string{countLabel: l.count, shardLabel: l.shard},
		},
		Spec: coordinationv1.LeaseSpec{HolderIdentity: &l.holder},
	}
}

// Replicas with different shard counts would reconcile the same objects. So a replica works only if
// it is older than all replicas with another count.
func TestOldestCountGoesOn(t *testing.T) {
	ownLease := surveyedLease{holder: "me", count: "2", created: 5}
	tests := map[string]struct {
		others       []surveyedLease
		wantReplicas []string  // those that may run shards
		wantHolders  [2]string // of each shard
		wantConflict string    // the replica that "me" must wait for
	}{
		"replicas with the same count share the work": {
			others: []surveyedLease{
				{holder: "a", count: "2", created: 1},
				{holder: "a/7", count: "2", shard: "1", created: 1}, // the seventh manager of a
			},
			wantReplicas: []string{"me", "a"},
			wantHolders:  [2]string{"", "a"},
		},
		"another count holds up only the replicas that came after it": {
			others: []surveyedLease{
				{holder: "a", count: "3", created: 6},
				{holder: "late", count: "2", created: 7},
			},
			wantReplicas: []string{"me"},
		},
		"another count from the same second conflicts": {
			others:       []surveyedLease{{holder: "a", count: "3", created: 5}},
			wantConflict: "a",
		},
		"the oldest replica with another count decides": {
			others: []surveyedLease{
				{holder: "a", count: "3", created: 6},
				{holder: "b", count: "3", created: 4},
				{holder: "c", count: "3", created: 7},
			},
			wantConflict: "b",
		},
		"a leftover shard of another count conflicts": {
			others:       []surveyedLease{{holder: "a/1", count: "3", shard: "0", created: 1}},
			wantReplicas: []string{"me"},
			wantConflict: "a",
		},
		"invalid shard numbers are ignored": {
			others: []surveyedLease{
				{holder: "a", count: "2", shard: "2", created: 1},
				{holder: "a", count: "2", shard: "-1", created: 1},
				{holder: "a", count: "2", shard: "x", created: 1},
			},
			wantReplicas: []string{"me"},
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			all := []*coordinationv1.Lease{ownLease.build()}
			for _, other := range tc.others {
				all = append(all, other.build())
			}

			got := (&leases{count: 2, replica: "me"}).evaluate(all)

			expect.Equal(t, "replicas", got.replicas, tc.wantReplicas)
			expect.Equal(t, "holders", got.holders, tc.wantHolders[:])
			expect.Equal(t, "conflict", got.conflict, tc.wantConflict)
		})
	}
}
