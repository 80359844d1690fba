// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"sync"
	"sync/atomic"
	"time"
)

// Memory is what one controller remembers about its calls to keep's Apply, from one reconcile to the
// next. It cannot belong to the client, because each reconcile may use a new one.
//
// The zero value is ready to use, and it is safe for concurrent use.
type Memory struct {
	Loops       Loops
	Warnings    Warnings
	Annotations Annotations
}

// loops returns nil if m is nil.
func (m *Memory) loops() *Loops {
	if m == nil {
		return nil
	}
	return &m.Loops
}

// Warnings makes sure that a controller logs each warning only once.
type Warnings struct {
	Untracked      sync.Once // TrackReads cannot watch some children
	Undecided      sync.Once // a child with data has no rule
	UnlistedClaims sync.Once // the operator may not list PVCs
}

// Annotations limits the writes of the annotation in which an owner records its data.
type Annotations struct {
	// WasRefused is set once the server has refused such a write.
	WasRefused atomic.Bool

	// restored counts the writes of an annotation that somebody had removed. Such a fight is a loop
	// without a child.
	restored Loops
}

// erasureMemory is how long it is remembered that an owner's annotation was written again. It exceeds
// the usual resync period, so that the memory is renewed while the annotation is missing.
const erasureMemory = 24 * time.Hour

// MayRestore reports whether the record of a set may be written to owner after somebody has removed
// it. That is allowed once for each generation, so that a tool which always removes it starts no fight.
func (a *Annotations) MayRestore(owner Owner, fieldOwner string) bool {
	if a.restored.get(loopKey{owner: owner, fieldOwner: fieldOwner}) == 0 {
		return true
	}
	a.Restored(owner, fieldOwner) // renew the memory
	return false
}

// Restored records the write that MayRestore has allowed.
func (a *Annotations) Restored(owner Owner, fieldOwner string) {
	a.restored.set(loopKey{owner: owner, fieldOwner: fieldOwner}, 1, erasureMemory)
}
