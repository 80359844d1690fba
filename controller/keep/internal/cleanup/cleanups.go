// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

import "k8s.io/utils/lru"

// maxCleanups bounds the size of cleanups. An entry is needed only until its user is gone, which
// nothing reports.
const maxCleanups = 1 << 12

// progress is how far the cleanup of one dependency has come.
type progress int

const (
	cleanupUnfinished progress = iota // this process has not seen it succeed
	cleanupSucceeded                  // it has succeeded, but the user still has its cleanup finalizer
	finalizerRemoved                  // that finalizer has since been removed
)

// cleanups remembers the latest cleanups that have succeeded, in case the annotation that records
// this is denied or overwritten. It is safe for concurrent use.
type cleanups struct {
	entries *lru.Cache // maps dependencyID to progress
}

func newCleanups() cleanups { return cleanups{lru.New(maxCleanups)} }

// of returns the progress of the cleanup for id.
func (c cleanups) of(id dependencyID) progress {
	value, _ := c.entries.Get(id)
	entry, _ := value.(progress)
	return entry
}

// noteSuccess records that the cleanup for id has succeeded. It ignores a user without a UID, as from
// a fake client, because a later object with the same name would skip its cleanup.
func (c cleanups) noteSuccess(id dependencyID) {
	if id.user != "" {
		c.entries.Add(id, cleanupSucceeded)
	}
}

// noteFinalizerRemoved records that the user no longer has its cleanup finalizer.
func (c cleanups) noteFinalizerRemoved(id dependencyID) {
	if c.of(id) == cleanupSucceeded {
		c.entries.Add(id, finalizerRemoved)
	}
}
