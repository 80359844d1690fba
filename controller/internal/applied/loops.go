// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"
)

const (
	// A child is in a loop once calls have undone each other's work on it loopCount times, with at
	// most loopPause between one time and the next.
	loopCount = 3
	loopPause = time.Minute

	// loopMemory is how long a loop is remembered after a call was last rejected for it. It is
	// longer than the longest backoff, so that the retry is rejected too.
	loopMemory = time.Hour
)

// Loops detects children that a controller's calls of Apply create and delete over and over. It
// counts across reconciles, because within a single one a loop looks like a deliberate replacement.
//
// The zero value is ready to use. A nil *Loops remembers nothing.
type Loops struct {
	// Untracked guards the warning about children that TrackReads cannot watch. It is kept with the
	// controller, because the client that applies them may be new in each reconcile.
	Untracked sync.Once

	initOnce sync.Once
	counts   *cache.Expiring // an int for each loopKey
}

// A loopKey identifies a child of one set. owner includes the generation, so the count restarts
// with each change of the spec, which may be a valid reason to replace the child.
type loopKey struct {
	owner      Owner
	fieldOwner string
	child      Child
}

func (l *Loops) get(call *Call, child Child) int {
	if l == nil {
		return 0
	}

	l.initOnce.Do(func() { l.counts = cache.NewExpiring() })
	stored, _ := l.counts.Get(loopKey{call.Owner, call.FieldOwner, child})
	count, _ := stored.(int)
	return count
}

func (l *Loops) set(call *Call, child Child, count int, ttl time.Duration) {
	if l == nil {
		return
	}

	l.initOnce.Do(func() { l.counts = cache.NewExpiring() })
	l.counts.Set(loopKey{call.Owner, call.FieldOwner, child}, count, ttl)
}

// stops reports whether call must be rejected because child is in a loop. If so, it renews the
// record of the loop.
func (l *Loops) stops(call *Call, child Child) bool {
	inLoop := l.get(call, child) >= loopCount
	if inLoop {
		l.confirm(call, child)
	}
	return inLoop
}

// count records that two calls have undone each other's work on child once more.
func (l *Loops) count(call *Call, child Child) { l.set(call, child, l.get(call, child)+1, loopPause) }

// confirm marks child as being in a loop for the next loopMemory.
func (l *Loops) confirm(call *Call, child Child) { l.set(call, child, loopCount, loopMemory) }
