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
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/manager/metrics"
)

var unowned = prometheus.NewGaugeVec(prometheus.GaugeOpts{
	Name: "wherry_shards_unowned",
	Help: "Number of shards not owned by any replica, by LeaderElectionID",
}, []string{"name"})

func init() { metrics.Registry.MustRegister(unowned) }

// status holds what a replica needs in order to report on its shards in the log, in metrics and on
// the debug page.
type status struct {
	// page is the debug page of the manager from NewManager, or nil if it has none.
	page *debugpage.Page

	parts    sync.Map // shard number -> *part, for the shards that run in this replica
	acquired sync.Map // lease name -> time.Time at which this replica last acquired the lease
	listed   sync.Map // the set of kind names for which a List saw only one shard's objects
	limiters sync.Map // subject -> *rate.Sometimes; see tell

	// free lists the unowned shards, and freeSince is when the list last changed. Both are used only
	// by replica.report.
	free      []int
	freeSince time.Time
}

// tell calls log unless it has done so for the same subject within the last interval, which keeps a
// lasting condition from flooding the log. If interval is 0, each subject is logged only once.
func (s *status) tell(subject string, interval time.Duration, log func()) {
	limiter, _ := s.limiters.LoadOrStore(subject, &rate.Sometimes{First: 1, Interval: interval})
	limiter.(*rate.Sometimes).Do(log)
}

// report tells the user about the state of sharding. It is called with each new survey, which is a
// snapshot of the leases that shows which replicas exist and which shards they hold.
//
// It logs why this replica is waiting, which limitations apply and which shards have no owner, and
// it updates the wherry_shards_unowned metric.
func (r *replica) report(survey *survey) {
	s := &r.status
	if survey.conflict != "" {
		s.tell("conflict", time.Minute, func() {
			r.log.Info("Waiting for replicas with a different shard count to stop",
				"shards", r.sharding.Count, "replica", survey.conflict)
		})
	}
	if survey.leader != "" {
		s.tell("leader", time.Minute, func() {
			r.log.Info("Waiting for the unsharded leader to stop. To run it alongside the shards, give it a different LeaderElectionID",
				"lease", r.leader.key.String(), "leader", survey.leader)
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
			r.log.Info("A List returns only the objects of its shard. "+
				"To list all objects, use the API reader, or add the kind to shards.Options.Whole",
				"kind", kind)
		})
	}

	// Count the unowned shards, unless this replica isn't allowed to run any yet.
	var free []int
	for i, holder := range survey.holders {
		if holder == "" && survey.admits() {
			free = append(free, i)
		}
	}
	unowned.WithLabelValues(r.leases.operator).Set(float64(len(free)))

	// Every handover leaves a shard briefly unowned, so log an error only if the state persists.
	if !slices.Equal(free, s.free) {
		s.free, s.freeSince = free, time.Now()
	}
	if len(free) > 0 && time.Since(s.freeSince) > r.timing.LeaseDuration {
		s.tell("free", time.Minute, func() {
			r.log.Error(nil, "Shards have no owner, so their objects are not reconciled. "+
				"Unless their caches are still syncing, start more replicas or raise MaxPerReplica",
				"shards", free, "replicas", len(survey.replicas), "MaxPerReplica", r.sharding.MaxPerReplica)
		})
	}
}

// describe summarizes the shards for the debug page.
func (r *replica) describe() []debugpage.Shard {
	shards, survey := make([]debugpage.Shard, r.sharding.Count), r.latest.Load()
	for i := range shards {
		shards[i].Number = i
		if survey != nil {
			shards[i].Owner, shards[i].Self = survey.holders[i], survey.holders[i] == r.leases.replica
		}

		if p, ok := r.status.parts.Load(i); ok {
			shards[i].Page = p.(*part).GetControllerOptions().DebugPage
			if r.acquiredSince(survey, i) {
				shards[i].Owner, shards[i].Self = r.leases.replica, true
			}
		}
	}
	return shards
}

// acquiredSince reports whether this replica acquired the shard after the survey began, in which
// case the survey may still show the previous owner.
func (r *replica) acquiredSince(survey *survey, shard int) bool {
	acquiredAt, ok := r.status.acquired.Load(r.leaseName(shard))
	return ok && survey != nil && !acquiredAt.(time.Time).Before(survey.began)
}

// describe summarizes the shard's cache for the debug page.
func (p *part) describe() (process debugpage.Process) {
	if c, ok := embedded.Find[extension.Describer[cache.KindContents]](p.GetCache()); ok {
		process.Cache = c.Contents()
	}
	return process
}

var _ extension.Staller = (*replica)(nil)

// Stalled implements extension.Staller, so that manager.StallCheck covers the running shards.
func (r *replica) Stalled(limit time.Duration) (err error) {
	for _, p := range r.status.parts.Range {
		if m, ok := p.(*part).Manager.(extension.Staller); ok {
			err = errors.Join(err, m.Stalled(limit))
		}
	}
	return err
}
