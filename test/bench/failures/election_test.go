// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// This file has the election workload of TestNeverWorse. A workload asserts nothing itself. It
// records when it reaches its goals, and the test fails if Wherry is later than controller-runtime.

// election runs a manager with leader election. Its goal is to be elected. It must also stay the
// leader: the test fails if only Wherry's manager ends.
type election struct {
	RivalUntil    time.Duration // another process holds the lease until then; 0 means no rival
	RivalReleases bool          // otherwise, the rival lets its lease expire
	Edits         []change      // an administrator patches or deletes the lease
}

const rivalRenewPeriod = 2 * time.Second

var leaseKey = key{resource: leases, name: "leader"}

// A value that is listed several times is picked more often.
var electionKind = workloadKind{
	generate:       randomElection,
	length:         2 * time.Minute,
	faultTargets:   []requestClass{leaseRequests, leaseRequests, leaseRequests, leaseRequests, eventWrites},
	objectCounts:   []int{1},
	clientTimeouts: []time.Duration{noTimeout, noTimeout, 2 * time.Second, 30 * time.Second},
}

func randomElection(g generator) workload {
	return election{
		RivalUntil:    g.upToSeconds(pick(g, 0, 0, 30)), // one script in three has a rival
		RivalReleases: g.oneIn(2),
		Edits: randomSlice(g, between{0, 1}, func() change {
			return change{At: g.startTime(), Verb: pick(g, "patch", "delete")}
		}),
	}
}

func (w election) run(r *run) {
	if w.RivalUntil > 0 {
		storeLease(r.server, "rival")
		r.goNow(func() { w.runRival(r) })
	}
	afterLastRenewal := w.RivalUntil + rivalRenewPeriod + time.Second
	for _, edit := range w.Edits {
		r.goAt(max(edit.At, afterLastRenewal), func() { editLease(r.server, edit.Verb) })
	}

	p := r.newProgram(withElection)
	r.startManager(p)

	select {
	case <-p.Elected():
		r.reachGoal("is elected")
	case <-r.ctx.Done():
	}
}

// runRival renews the lease until w.RivalUntil. No fault hits the rival.
func (w election) runRival(r *run) {
	for r.now() < w.RivalUntil && sleep(r.ctx, rivalRenewPeriod) {
		storeLease(r.server, "rival")
	}
	if w.RivalReleases {
		storeLease(r.server, "")
	}
}

// editLease patches or deletes the lease, if it exists. The patch changes only the
// resourceVersion, so that the leader's next update conflicts.
func editLease(s *server, verb string) {
	s.locked(func() {
		if lease := s.current[leaseKey]; lease != nil && verb == "patch" {
			s.put(leases, lease)
		} else {
			s.remove(leaseKey)
		}
	})
}

// storeLease stores a lease that holder has just renewed. An empty holder releases the lease.
func storeLease(s *server, holder string) {
	lease := &coordinationv1.Lease{
		ObjectMeta: objectMeta(leaseKey.name),
		Spec: coordinationv1.LeaseSpec{
			HolderIdentity:       &holder,
			LeaseDurationSeconds: new(int32(leaseDuration.Seconds())),
			RenewTime:            new(metav1.NowMicro()),
		},
	}
	s.locked(func() { s.put(leases, lease) })
}
