// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"fmt"
	"testing"
)

// checkInvariants fails the test if the queue is inconsistent: every entry must
// be in exactly the lists that its state requires, and all counts must match.
func checkInvariants[T comparable](t testing.TB, q *queue[T]) {
	t.Helper()
	if err := findInconsistency(q); err != nil {
		t.Fatalf("the queue is inconsistent: %v", err)
	}
}

func findInconsistency[T comparable](q *queue[T]) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	inLevels, err := checkLevels(q)
	if err != nil {
		return err
	}
	inAge, err := entriesOf(&q.byAge)
	if err != nil {
		return fmt.Errorf("byAge: %w", err)
	}
	inFlight, err := entriesOf(&q.inFlight)
	if err != nil {
		return fmt.Errorf("inFlight: %w", err)
	}
	nReady, nDelayed := 0, 0
	for key, e := range q.entries {
		if e.state == notQueued && !e.inFlight {
			return fmt.Errorf("%v is neither queued nor in flight", key)
		}
		lined := e.state == ready
		if inLevels[e] != lined || inAge[e] != lined {
			return fmt.Errorf("%v: state %d, in flight %t, but in the list of its level %t and in byAge %t", key, e.state, e.inFlight, inLevels[e], inAge[e])
		}
		if inFlight[e] != e.inFlight {
			return fmt.Errorf("%v: in flight %t, in the list %t", key, e.inFlight, inFlight[e])
		}
		if e.state == ready {
			nReady++
			if e.level == nil || e.level.priority != e.priority {
				return fmt.Errorf("%v is counted at the wrong level", key)
			}
		}
		if e.state == waiting {
			nDelayed++
			if e.heapIndex >= len(q.delayed) || q.delayed[e.heapIndex] != e {
				return fmt.Errorf("%v has the wrong heap index", key)
			}
		}
	}
	for i := range q.delayed {
		if parent := (i - 1) / 2; i > 0 && q.delayed.Less(i, parent) {
			return fmt.Errorf("the heap is out of order at %d", i)
		}
	}
	if nReady != q.nReady || nDelayed != len(q.delayed) || len(inFlight) > len(q.entries) {
		return fmt.Errorf("counts: ready %d (says %d), delayed %d (has %d)", nReady, q.nReady, nDelayed, len(q.delayed))
	}
	return nil
}

func checkLevels[T comparable](q *queue[T]) (map[*entry[T]]bool, error) {
	all := map[*entry[T]]bool{}
	empty := 0
	for i, l := range q.levels {
		if i > 0 && q.levels[i-1].priority >= l.priority {
			return nil, fmt.Errorf("level %d is out of order", l.priority)
		}
		entries, err := entriesOf(l.ready.(*list[T]))
		if err != nil {
			return nil, fmt.Errorf("level %d: %w", l.priority, err)
		}
		if len(entries) == 0 {
			empty++
		}
		for e := range entries {
			if e.level != l {
				return nil, fmt.Errorf("%v is in level %d but refers to another one", e.key, l.priority)
			}
			all[e] = true
		}
	}
	if empty > maxEmptyLevels {
		return nil, fmt.Errorf("%d empty levels are kept", empty)
	}
	return all, nil
}

func entriesOf[T comparable](l *list[T]) (map[*entry[T]]bool, error) {
	seen := map[*entry[T]]bool{}
	var last *entry[T]
	for e := l.head; e != nil; e = e.links[l.link].next {
		if seen[e] {
			return nil, fmt.Errorf("%v is in the list twice", e.key)
		}
		if e.links[l.link].prev != last {
			return nil, fmt.Errorf("%v has the wrong predecessor", e.key)
		}
		seen[e], last = true, e
	}
	if l.tail != last {
		return nil, fmt.Errorf("the list has the wrong tail")
	}
	return seen, nil
}
