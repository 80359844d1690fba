// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package finalizers

import "k8s.io/utils/lru"

// maxCleanups bounds the size of Cleanups. An entry is needed only until its user is gone, which
// nothing reports.
const maxCleanups = 1 << 12

// Progress is how far the cleanup for one Hold has come.
type Progress int

const (
	Unfinished Progress = iota // this process has not seen it succeed
	Succeeded                  // it has succeeded, but the user still has its own finalizer
	Left                       // that finalizer has since been removed
)

// Cleanups remembers the latest cleanups that have succeeded, in case the annotation that records
// this is denied or overwritten. It is safe for concurrent use.
type Cleanups struct {
	byHold *lru.Cache // maps Hold to Progress
}

// Of returns the progress of the cleanup for h.
func (c Cleanups) Of(h Hold) Progress {
	value, _ := c.byHold.Get(h)
	progress, _ := value.(Progress)
	return progress
}

// NoteSuccess records that the cleanup for h has succeeded. It ignores a user without a UID, as from
// a fake client, because a later object with the same name would skip its cleanup.
func (c Cleanups) NoteSuccess(h Hold) {
	if h.User != "" {
		c.byHold.Add(h, Succeeded)
	}
}

// NoteLeft records that the user no longer has its own finalizer.
func (c Cleanups) NoteLeft(h Hold) {
	if c.Of(h) == Succeeded {
		c.byHold.Add(h, Left)
	}
}
