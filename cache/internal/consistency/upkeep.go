// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	"context"
	"time"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/cache/internal/store"
)

const (
	// upkeepInterval is how often Run does its work if nobody asks for it.
	upkeepInterval = 10 * time.Second

	// minVersionPause is the least time between two requests of a reader for the server's version.
	minVersionPause = time.Second

	// maxSilence is how long a watch may owe the event of an own write before that is logged.
	maxSilence = 30 * time.Second
)

// Run forgets the own writes that the store contains, and asks for the server's version when that is needed, until ctx is done.
func (r *Reader) Run(ctx context.Context) {
	var logged int64 // the value of lateSince that the log has told of
	wanted := false
	for asked := range r.source.Questions(ctx, upkeepInterval) {
		if asked {
			wanted = true
		} else if r.trackStall(ctx); r.source.Status().Err != nil && r.source.Version() == "" {
			if r.source.Status().Lists == 0 || r.source.IsRemoved() {
				r.writes.Prune() // old writes expire: the list that fills the store will have them
			}
			continue // the store is not filled, and the server would not answer
		}

		if pending := r.writes.Pending(ownwrites.Selection{}); wanted || pending.LacksVersions() {
			err := r.learnVersion(ctx, pending)
			wanted = wanted && err != nil && !listwatch.IsRefusal(err)
			if listwatch.IsRefusal(err) && r.source.Status().Lists == 0 {
				continue // without a pause, because each read of a forbidden kind waits for this answer
			}
			_ = listwatch.Sleep(ctx, minVersionPause)
		}
		r.writes.Prune()

		if since := r.lateSince.Load(); since != logged && r.IsLate() && time.Since(time.Unix(0, since)) > maxSilence {
			logged = since
			r.log.Info("The watch of a kind does not bring the program's own writes, so reads of them go to the API server",
				"advice", "check the load of the API server, and that no proxy before it holds back the events of watches")
		}
	}
}

// learnVersion asks the API server for its latest version. That confirms deletions once the store has reached it.
func (r *Reader) learnVersion(ctx context.Context, pending ownwrites.Pending) error {
	ctx, cancel := context.WithTimeout(ctx, upkeepInterval)
	defer cancel()
	version, err := r.source.LatestVersion(ctx, pending.Newest(r.source.Version()))
	if err != nil {
		return err
	}
	pending.LearnVersion(version)
	r.writes.Prune()
	return nil
}

// IsLate reports whether a read has waited in vain, and the store still lacks something that the process knows.
func (r *Reader) IsLate() bool {
	if r.lateSince.Load() == 0 || r.writes.Len() == 0 {
		return false
	}
	all := &consistentRead{of: r, q: &store.Query{}, pending: r.writes.Pending(ownwrites.Selection{})}
	return !all.tryIn(nil).done()
}

// StalledFor returns for how long the store has been behind although the API server has answered all that time. That takes
// requests, so it is tracked only from the first call on.
func (r *Reader) StalledFor() time.Duration {
	r.tracksStalls.Store(true)
	return time.Duration(r.stalledFor.Load())
}

// trackStall is called once in each upkeepInterval.
func (r *Reader) trackStall(ctx context.Context) {
	if r.tracksStalls.Load() && r.mayNeedRestart() && r.learnVersion(ctx, r.writes.Pending(ownwrites.Selection{})) == nil {
		r.stalledFor.Add(int64(upkeepInterval))
	} else {
		r.stalledFor.Store(0)
	}
}

// mayNeedRestart reports whether the store is behind. A restart would not help with the first list, nor with a refusal.
func (r *Reader) mayNeedRestart() bool {
	status := r.source.Status()
	if !r.source.Informer().HasSynced() || listwatch.IsRefusal(status.Err) {
		return false
	}
	return !status.Watching || r.IsLate()
}
