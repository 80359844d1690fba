// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/manager/debugpage"
	"github.com/wherry-dev/wherry/manager/metrics"
)

var unowned = prometheus.NewGaugeVec(prometheus.GaugeOpts{
	Name: "wherry_shards_unowned",
	Help: "Number of shards that no replica has, by LeaderElectionID",
}, []string{"name"})

func init() { metrics.Registry.MustRegister(unowned) }

// status is what a replica needs to tell the user about its shards.
type status struct {
	page     *debugpage.Page // of the outer manager; nil if it has none
	parts    sync.Map        // the running *part by its number
	acquired sync.Map        // when this replica last acquired a lease, by its name
	listed   sync.Map        // the names of the kinds of which a List has returned a part
	told     sync.Map        // a *rate.Sometimes for each subject of the log

	free      []int // the shards without an owner; used only by report
	freeSince time.Time
}

// tell calls log at most once in an interval for each subject, or only once if the interval is 0.
func (s *status) tell(subject string, interval time.Duration, log func()) {
	limit, _ := s.told.LoadOrStore(subject, &rate.Sometimes{First: 1, Interval: interval})
	limit.(*rate.Sometimes).Do(log)
}

// report logs what the user should know about the leases and the server.
func (r *replica) report(found *survey) {
	s := &r.status
	if found.conflict != "" {
		s.tell("conflict", time.Minute, func() {
			r.log.Info("Waiting until replicas with another number of shards have stopped", "shards", r.sharding.Count, "replica", found.conflict)
		})
	}
	if found.leader != "" {
		s.tell("leader", time.Minute, func() {
			r.log.Info("Waiting until the leader without shards has stopped. If it is meant to run beside the shards, give it another LeaderElectionID",
				"lease", r.leader.key.String(), "leader", found.leader)
		})
	}

	if r.leases.unsupported {
		s.tell("filter", 0, func() {
			r.log.Info("The API server cannot filter by shard (Kubernetes 1.36 can, with the feature gate ShardedListAndWatch). " +
				"Each shard receives all objects and keeps its own: this saves memory, but neither network traffic nor the CPU time for decoding")
		})
	}
	for kind := range s.listed.Range {
		s.tell("list "+kind.(string), 0, func() {
			r.log.Info("A List returns only the objects of its shard. If it needs all, use the API reader, or list the kind in Whole of shards.Options", "kind", kind)
		})
	}

	// A shard is free during each handover, so that is an error only if it lasts.
	var free []int
	for i, holder := range found.holders {
		if holder == "" && found.admits() {
			free = append(free, i)
		}
	}
	unowned.WithLabelValues(r.leases.operator).Set(float64(len(free)))
	if !slices.Equal(free, s.free) {
		s.free, s.freeSince = free, time.Now()
	}
	if len(free) > 0 && time.Since(s.freeSince) > r.timing.LeaseDuration {
		s.tell("free", time.Minute, func() {
			r.log.Error(nil, "Shards have no owner, so their objects are not reconciled. Unless their caches are still being filled, start more replicas or raise MaxPerReplica",
				"shards", free, "replicas", len(found.replicas), "MaxPerReplica", r.sharding.MaxPerReplica)
		})
	}
}

// describe returns the shards for the debug page.
func (r *replica) describe() []debugpage.Shard {
	all, found := make([]debugpage.Shard, r.sharding.Count), r.latest.Load()
	for i := range all {
		all[i].Number = i
		if found != nil {
			all[i].Owner, all[i].Self = found.holders[i], found.holders[i] == r.leases.replica
		}
		if p, ok := r.status.parts.Load(i); ok {
			all[i].Page = p.(*part).GetControllerOptions().DebugPage
			if r.acquiredSince(found, i) {
				all[i].Owner, all[i].Self = r.leases.replica, true
			}
		}
	}
	return all
}

// acquiredSince reports whether this replica has acquired a shard too late for a survey to show it.
func (r *replica) acquiredSince(found *survey, shard int) bool {
	at, ok := r.status.acquired.Load(r.leaseName(shard))
	return ok && found != nil && !at.(time.Time).Before(found.began)
}

// describe returns the cache of a shard for the debug page.
func (p *part) describe() (process debugpage.Process) {
	if c, ok := embedded.Find[extension.Describer[cache.KindContents]](p.GetCache()); ok {
		process.Cache = c.Contents()
	}
	return process
}

var _ extension.Staller = (*replica)(nil)

// Stalled serves manager.StallCheck.
func (r *replica) Stalled(limit time.Duration) (err error) {
	for _, p := range r.status.parts.Range {
		if m, ok := p.(*part).Manager.(extension.Staller); ok {
			err = errors.Join(err, m.Stalled(limit))
		}
	}
	return err
}
