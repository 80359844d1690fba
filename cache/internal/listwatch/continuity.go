// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"context"
	"sync"
	"time"
)

const (
	// maxActivityAge is how long a watch counts as up to date after a list, an event or a bookmark.
	// Servers send a bookmark every minute.
	maxActivityAge = 90 * time.Second

	// maxWatchGap is how much earlier or later than expected a watch may begin before that counts
	// as an interruption.
	maxWatchGap = 2 * time.Second
)

// continuity helps to decide whether the store can be trusted to be up to date. An open watch does
// not prove that: a server that was restored from a backup accepts a watch from a resourceVersion
// that it has not reached, and then sends nothing.
//
// continuity therefore tracks two things: when the server last sent something, and whether there
// was a gap between watches, during which a restore could have happened.
type continuity struct {
	mu sync.Mutex

	// lastActivity is the time of the last list, event or bookmark. The end of a watch clears it.
	lastActivity time.Time
	// activityAtEnd is the value that the end of the previous watch has cleared.
	activityAtEnd time.Time
	// resumedAt is when a watch last began after an interruption. A list clears it.
	resumedAt time.Time
	// nextWatchAt is when the latest watch times out, which is when the next one should begin.
	nextWatchAt time.Time

	// listCtx is the context that untilNextList returns. It is created on demand.
	listCtx       context.Context
	cancelListCtx context.CancelFunc
}

// listed is called when a list is complete.
func (c *continuity) listed() {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.lastActivity, c.resumedAt = time.Now(), time.Time{}
	if c.cancelListCtx != nil {
		c.cancelListCtx()
		c.listCtx, c.cancelListCtx = nil, nil
	}
}

// untilNextList returns a context that ends when the next list is complete.
func (c *continuity) untilNextList() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.listCtx == nil {
		c.listCtx, c.cancelListCtx = context.WithCancel(context.Background())
	}
	return c.listCtx
}

// opened records the start of a watch that the server will end after timeout. It reports whether
// the watch began without a gap, meaning right after a list, or right when the previous watch was
// due to time out. Anything else counts as an interruption.
func (c *continuity) opened(timeout time.Duration) (direct bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	// The end of the previous watch cleared lastActivity, so if it is set, a list has completed since.
	// Ignore that list unless it has only just finished.
	if time.Since(c.lastActivity) > maxWatchGap {
		c.lastActivity = time.Time{}
	}
	followsList := !c.lastActivity.IsZero()
	isRenewal := time.Since(c.nextWatchAt).Abs() <= maxWatchGap
	direct = followsList || isRenewal

	// A renewal continues the previous watch, so it inherits that watch's last activity. It is no
	// activity itself: if the new watch stays silent, as on a restored server, the trust ends just when
	// it would have ended without the renewal.
	if isRenewal && !followsList {
		c.lastActivity = c.activityAtEnd
	}

	c.nextWatchAt = time.Now().Add(timeout)
	if !direct {
		c.resumedAt = time.Now()
	}
	return direct
}

// received is called for each event and bookmark.
func (c *continuity) received() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastActivity = time.Now()
}

// ended is called when a watch has ended.
func (c *continuity) ended() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.activityAtEnd, c.lastActivity = c.lastActivity, time.Time{}
}

// hasRecentActivity reports whether the open watch has recently delivered something, or directly
// follows a list or watch that has. If no watch is open, it reports whether a list has only just
// ended.
func (c *continuity) hasRecentActivity(watching bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !watching {
		return time.Since(c.lastActivity) <= maxWatchGap
	}
	return time.Since(c.lastActivity) <= maxActivityAge
}

func (c *continuity) lastResumed() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.resumedAt
}
