// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import "time"

const (
	// A child is considered to be in a loop once Apply calls have undone each other's writes to it
	// loopCount times, with at most loopPause between one time and the next.
	loopCount = 3
	loopPause = time.Minute

	// loopMemory is how long a loop is remembered after it last caused a rejection. It exceeds the
	// maximum backoff so that the retry is rejected too.
	loopMemory = time.Hour
)

// Loops detects children that a controller's Apply calls keep creating and deleting. It counts
// across reconciles, because within a single reconcile a loop looks like a deliberate replacement.
//
// The zero value is ready to use. A nil *Loops remembers nothing.
type Loops struct {
	counts expiringMap[loopKey, int]
}

// A loopKey identifies a child of one set. It includes the owner's generation so that the count
// restarts when the spec changes, which may be a valid reason to replace the child.
type loopKey struct {
	owner      Owner
	fieldOwner string
	child      Child
}

// anyGeneration replaces the owner's generation in the key of a loop that does not depend on the
// spec. No object has this generation.
const anyGeneration = -1

func keyForCurrentSpec(call *Call, child Child) loopKey {
	return loopKey{owner: call.Owner, fieldOwner: call.FieldOwner, child: child}
}

func keyForAnySpec(call *Call, child Child) loopKey {
	key := keyForCurrentSpec(call, child)
	key.owner.Generation = anyGeneration
	return key
}

// count records that two calls have undone each other's work on child once more.
func (l *Loops) count(call *Call, child Child) {
	key := keyForCurrentSpec(call, child)
	l.set(key, l.get(key)+1, loopPause)
}

// recordCertainLoop marks child as being in a loop that persists across changes to the owner's
// spec.
func (l *Loops) recordCertainLoop(call *Call, child Child) {
	l.set(keyForAnySpec(call, child), loopCount, loopMemory)
}

// renewIfKnown reports whether child is known to be in a loop. If so, it remembers the loop for
// another loopMemory.
func (l *Loops) renewIfKnown(call *Call, child Child) bool {
	for _, key := range []loopKey{keyForCurrentSpec(call, child), keyForAnySpec(call, child)} {
		if l.get(key) >= loopCount {
			l.set(key, loopCount, loopMemory)
			return true
		}
	}
	return false
}

func (l *Loops) get(key loopKey) int {
	if l == nil {
		return 0
	}

	count, _ := l.counts.get(key)
	return count
}

func (l *Loops) set(key loopKey, count int, ttl time.Duration) {
	if l == nil {
		return
	}

	l.counts.set(key, count, ttl)
}
