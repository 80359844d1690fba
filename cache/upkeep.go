// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"time"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

const (
	// minVersionPause is the least time between two requests of an informer for the server's version.
	minVersionPause = time.Second

	// maxSilence is how long a watch may owe the event of an own write before that is logged.
	maxSilence = 30 * time.Second
)

// keepUp forgets the own writes that the store contains, and asks for the server's version when that is needed, until ctx
// is done.
func (i *informer) keepUp(ctx context.Context) {
	tick := time.NewTicker(maintenanceInterval)
	defer tick.Stop()
	var logged int64 // the value of lateSince that the log has told of
	for wanted := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-i.lister.versionWanted:
			wanted = true
		case <-tick.C:
			i.trackStall(ctx)
			i.retryTransform(ctx)
			if i.lister.health.latestError() != nil && i.storeVersion() == "" {
				continue // the store is not filled, and the server would not answer
			}
		}
		if pending := i.writes.Pending(ownwrites.Selection{}); wanted || pending.LacksVersions() {
			err := i.learnVersion(ctx, pending)
			wanted = wanted && err != nil && !isRefusal(err)
			if i.refusesList(err) {
				i.lister.health.failedQuietly(err) // for the reads that wait; the reflector has reported it
				continue
			}
			_ = sleep(ctx, minVersionPause)
		}
		i.writes.Prune()
		if since := i.counts.lateSince.Load(); since != logged && i.isLate() && time.Since(time.Unix(0, since)) > maxSilence {
			logged = since
			i.lister.health.log.Info("The watch of a kind does not bring the program's own writes, so reads of them go to the API server",
				"advice", "check the load of the API server, and that no proxy before it holds back the events of watches")
		}
	}
}

// learnVersion asks the API server for its latest version. That confirms deletions once the store has reached it, and shows
// whether the server was restored from a backup.
func (i *informer) learnVersion(ctx context.Context, pending ownwrites.Pending) error {
	ctx, cancel := context.WithTimeout(ctx, maintenanceInterval)
	defer cancel()
	checkRestore := i.expectVersion(pending)
	version, exact, err := i.lister.latestVersion(ctx)
	if err != nil {
		return err
	}
	if exact {
		checkRestore(version)
	} else {
		checkRestore("")
	}
	pending.LearnVersion(version)
	i.writes.Prune()
	return nil
}

// isLate reports whether a read has waited in vain, and the store still lacks something that the process knows.
func (i *informer) isLate() bool {
	if i.counts.lateSince.Load() == 0 || i.writes.Len() == 0 {
		return false
	}
	all := &consistentRead{i: i, q: &query{}, pending: i.writes.Pending(ownwrites.Selection{})}
	return !all.tryIn(nil).done()
}
