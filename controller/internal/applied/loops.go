// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"
)

const (
	// A child is in a loop when calls have undone each other's work on it loopCount times, each within loopPause of the last.
	loopCount = 3
	loopPause = time.Minute
	// loopMemory is how long a loop is known after it was last stopped. It outlasts the longest backoff.
	loopMemory = time.Hour
)

// Loops remembers the children that the calls of a controller create and delete again and again. One reconcile cannot tell that from a
// replacement by hand. The zero value is ready, and nil remembers nothing.
type Loops struct {
	// Untracked lets the controller log only once that nothing repairs some children. Their client may be new in each reconcile.
	Untracked sync.Once

	once   sync.Once
	counts *cache.Expiring // an int for each loopKey
}

// loopKey has the owner's generation, because each change of the spec may call for a replacement.
type loopKey struct {
	owner      Owner
	fieldOwner string
	child      Child
}

func (l *Loops) get(call *Call, child Child) int {
	if l == nil {
		return 0
	}
	l.once.Do(func() { l.counts = cache.NewExpiring() })
	stored, _ := l.counts.Get(loopKey{call.Owner, call.FieldOwner, child})
	count, _ := stored.(int)
	return count
}

func (l *Loops) set(call *Call, child Child, count int, ttl time.Duration) {
	if l == nil {
		return
	}
	l.once.Do(func() { l.counts = cache.NewExpiring() })
	l.counts.Set(loopKey{call.Owner, call.FieldOwner, child}, count, ttl)
}

// stops reports whether a child is in a loop, and then remembers that for longer.
func (l *Loops) stops(call *Call, child Child) bool {
	loops := l.get(call, child) >= loopCount
	if loops {
		l.confirm(call, child)
	}
	return loops
}

func (l *Loops) count(call *Call, child Child) { l.set(call, child, l.get(call, child)+1, loopPause) }

func (l *Loops) confirm(call *Call, child Child) { l.set(call, child, loopCount, loopMemory) }
