// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"context"
	"sync"
	"time"
)

const (
	// maxSignAge is how long a list, an event or a bookmark shows that a watch is up to date. Servers send a bookmark each minute.
	maxSignAge = 90 * time.Second

	// maxWatchGap is how far from its expected time a watch may begin and still count as following directly.
	maxWatchGap = 2 * time.Second
)

// continuity knows whether the store still follows the server. An open watch does not show that: a server that was restored
// from a backup accepts a watch from a version that it has not reached, and sends nothing.
type continuity struct {
	mu        sync.Mutex
	lastSign  time.Time // of the last list, or event of the open watch; zero after a watch has ended
	resumed   time.Time // when a watch last began after an interruption; zero after a list
	nextWatch time.Time // when the next watch begins if all goes well
	untilList context.Context
	endWait   context.CancelFunc // ends untilList
}

// listed is called when a list is complete.
func (c *continuity) listed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lastSign, c.resumed = time.Now(), (time.Time{}); c.endWait != nil {
		c.endWait()
		c.untilList, c.endWait = nil, nil
	}
}

// untilNextList returns a context that ends when the next list is complete.
func (c *continuity) untilNextList() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.untilList == nil {
		c.untilList, c.endWait = context.WithCancel(context.Background())
	}
	return c.untilList
}

// opened is called for a new watch that the server ends after timeout. It reports whether the watch follows directly on a list,
// or on a watch that has lasted its time.
func (c *continuity) opened(timeout time.Duration) (direct bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.lastSign) > maxWatchGap {
		c.lastSign = time.Time{}
	}
	direct = !c.lastSign.IsZero() || time.Since(c.nextWatch).Abs() <= maxWatchGap
	if c.nextWatch = time.Now().Add(timeout); !direct {
		c.resumed = time.Now()
	}
	return direct
}

// received is called for each event and bookmark.
func (c *continuity) received() { c.setLastSign(time.Now()) }

// ended is called when a watch has ended.
func (c *continuity) ended() { c.setLastSign(time.Time{}) }

func (c *continuity) setLastSign(t time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastSign = t
}

// hasRecentSign reports whether the open watch has recently shown that it works, or has followed directly on a recent list. If no
// watch is open, it reports whether a list has only just ended.
func (c *continuity) hasRecentSign(watching bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !watching {
		return time.Since(c.lastSign) <= maxWatchGap
	}
	return time.Since(c.lastSign) <= maxSignAge
}

func (c *continuity) lastResumed() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.resumed
}
