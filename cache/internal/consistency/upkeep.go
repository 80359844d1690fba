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
	// upkeepInterval is the period of Run's background work.
	upkeepInterval = 10 * time.Second

	// minVersionPause is how long Run pauses after it has requested the server's resourceVersion.
	minVersionPause = time.Second

	// maxSilence is how long the event of an own write may be overdue before Run logs that.
	maxSilence = 30 * time.Second
)

// Run does the reader's background work until ctx is done. It forgets the own writes that have
// reached the store, requests the server's latest resourceVersion when that is needed, and logs a
// watch that lags.
func (r *Reader) Run(ctx context.Context) {
	var loggedLateSince int64 // ensures that each period of lag is logged only once
	versionWanted := false    // a call of Source.AskForVersion has not been answered yet

	// The loop runs after AskForVersion, with asked set, and otherwise once per interval.
	for asked := range r.source.Questions(ctx, upkeepInterval) {
		if asked {
			versionWanted = true
		} else {
			r.trackStall(ctx)

			// While the source fails to fill the store, a request for the version would fail too.
			if r.source.Status().Err != nil && r.source.Version() == "" {
				if r.source.Status().Lists == 0 || r.source.IsRemoved() {
					// Let old writes expire. The list that fills the store will include them.
					r.writes.Prune()
				}
				continue
			}
		}

		if pending := r.writes.Pending(ownwrites.Selection{}); versionWanted || pending.LacksVersions() {
			err := r.learnVersion(ctx, pending)
			// After a transient failure, ask again in the next iteration.
			versionWanted = versionWanted && err != nil && !listwatch.IsRefusal(err)
			if listwatch.IsRefusal(err) && r.source.Status().Lists == 0 {
				// Skip the pause, because each read of a forbidden kind waits for such a request.
				continue
			}
			_ = listwatch.Sleep(ctx, minVersionPause)
		}
		r.writes.Prune()

		if since := r.lateSince.Load(); since != loggedLateSince && r.IsLate() && time.Since(time.Unix(0, since)) > maxSilence {
			loggedLateSince = since
			r.log.Info("The cache has not observed recent writes by this client, falling back to reads from the API server",
				"advice", "check whether the API server is overloaded or a proxy is buffering watch events")
		}
	}
}

// learnVersion requests the API server's latest resourceVersion, and assigns it to the pending
// facts that have none, such as deletions. They are confirmed once the store reaches that version.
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

// IsLate reports whether the watch lags: a read has given up waiting for it, and the store still
// lacks the result of an own write or a live read.
func (r *Reader) IsLate() bool {
	if r.lateSince.Load() == 0 || r.writes.Len() == 0 {
		return false
	}

	// Check whether the store could answer a List of all objects.
	listAll := &consistentRead{reader: r, query: &store.Query{}, pending: r.writes.Pending(ownwrites.Selection{})}
	return !listAll.tryIn(nil).done()
}

// StalledFor returns how long the store has been behind while the API server was responding.
// Measuring that costs requests, so it begins only with the first call.
func (r *Reader) StalledFor() time.Duration {
	r.tracksStalls.Store(true)
	return time.Duration(r.stalledFor.Load())
}

// trackStall updates stalledFor. It must be called once per upkeepInterval. The request for the
// version serves to test whether the server responds.
func (r *Reader) trackStall(ctx context.Context) {
	if r.tracksStalls.Load() && r.mayNeedRestart() && r.learnVersion(ctx, r.writes.Pending(ownwrites.Selection{})) == nil {
		r.stalledFor.Add(int64(upkeepInterval))
	} else {
		r.stalledFor.Store(0)
	}
}

// mayNeedRestart reports whether the store is behind in a way that restarting the process might
// fix. A restart helps neither with an unfinished first list nor with requests that the server
// refuses.
func (r *Reader) mayNeedRestart() bool {
	status := r.source.Status()
	if !r.source.Informer().HasSynced() || listwatch.IsRefusal(status.Err) {
		return false
	}
	return !status.Watching || r.IsLate()
}
