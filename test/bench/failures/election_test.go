// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

var leaseKey = key{leases, "leader"}

var electionKind = workloadKind{
	length: 2 * time.Minute, objects: []int{1}, timeouts: []time.Duration{0, 0, 2, 30},
	classes: []class{leaseRequests, leaseRequests, leaseRequests, leaseRequests, eventWrites},
	draw: func(d dice) workload {
		return election{RivalUntil: d.upTo(0, 0, 30), RivalReleases: d.oneIn(2), Edits: some(d, 0, 1, func() change {
			return change{At: d.when(), Verb: pick(d, "patch", "delete")}
		})}
	},
}

// election wants to become the leader, and to stay it.
type election struct {
	RivalUntil    time.Duration // another process renews the lease until then
	RivalReleases bool
	Edits         []change // of the lease, by an administrator
}

func (w election) run(r *run) {
	s := r.server
	if w.RivalUntil > 0 {
		s.locked(func() { s.put(leases, leaseOf("rival")) })
		r.at(0, func() { w.rival(r) })
	}
	for _, c := range w.Edits {
		r.at(max(c.At, w.RivalUntil+3*time.Second), func() {
			s.locked(func() {
				if lease := s.current[leaseKey]; lease != nil && c.Verb == "patch" {
					s.put(leases, lease)
				} else {
					s.remove(leaseKey)
				}
			})
		})
	}
	p := r.library(r.config, true)
	r.launch(p)
	select {
	case <-p.Elected():
		r.reach("is elected")
	case <-r.ctx.Done():
	}
}

func (w election) rival(r *run) {
	s := r.server
	for r.now() < w.RivalUntil && sleep(r.ctx, 2*time.Second) {
		s.locked(func() { s.put(leases, leaseOf("rival")) })
	}
	if w.RivalReleases {
		s.locked(func() { s.put(leases, leaseOf("")) })
	}
}

func leaseOf(holder string) *coordinationv1.Lease {
	return &coordinationv1.Lease{ObjectMeta: named(leaseKey.name), Spec: coordinationv1.LeaseSpec{
		HolderIdentity: &holder, LeaseDurationSeconds: new(int32(leaseDuration.Seconds())), RenewTime: new(metav1.NowMicro()),
	}}
}
