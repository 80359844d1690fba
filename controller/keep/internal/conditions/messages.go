// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conditions

import (
	"maps"
	"sync"
	"time"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/running"
)

// A streak is a series of consecutive status writes for one object that change only messages. The
// first freeWrites of a streak are not delayed. The next write waits for firstPause, and each
// further one twice as long, up to maxPause.
const (
	freeWrites = 3
	firstPause = time.Second
	maxPause   = time.Minute

	// forgetAfter is how long a streak is kept after its last pause. Streaks have to expire,
	// because the limiter is not told when an object is deleted.
	forgetAfter = 10 * time.Minute
)

// MessageLimiter rate-limits status writes that change only condition messages.
//
// Without builder.IgnoreOwnStatus, each status write triggers a reconcile. Suppose that the
// reconcile fails with an error that contains a request ID. The new message is written, the write
// triggers a reconcile, and that reconcile produces yet another message: a loop without any
// backoff. The limiter breaks the loop by postponing a write, so that no event follows.
//
// The zero value is ready to use, and it is safe for concurrent use.
type MessageLimiter struct {
	mu      sync.Mutex
	streaks map[running.ObjectID]streak
	swept   time.Time // when sweep last removed old streaks
}

// streak counts the writes in a row that have changed only messages.
type streak struct {
	writes int
	pause  time.Duration // the delay after the latest write
	next   time.Time     // when the next write is allowed
}

// Admit asks for permission to send a message-only write for obj. It returns zero if the caller
// should send the write now, and counts it toward the streak. Otherwise it returns how long the
// caller must wait.
func (l *MessageLimiter) Admit(obj client.Object) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()

	id, now := running.IDOf(obj), time.Now()
	s := l.streaks[id]
	if now.Before(s.next) {
		return s.next.Sub(now)
	}

	s.writes++
	if s.writes >= freeWrites {
		s.pause = min(max(2*s.pause, firstPause), maxPause)
	}
	s.next = now.Add(s.pause)

	if l.streaks == nil {
		l.streaks = map[running.ObjectID]streak{}
	}
	l.streaks[id] = s
	l.sweep(now)
	return 0
}

// Forget ends the streak of obj. It is called when the status is unchanged, or when its write needs
// no rate limit.
func (l *MessageLimiter) Forget(obj client.Object) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.streaks, running.IDOf(obj))
	l.sweep(time.Now())
}

// sweep removes expired streaks, at most once per forgetAfter. The caller must hold mu.
func (l *MessageLimiter) sweep(now time.Time) {
	// Abs is needed because the clock jumps back when a test enters a synctest bubble.
	if now.Sub(l.swept).Abs() >= forgetAfter {
		l.swept = now
		maps.DeleteFunc(l.streaks, func(_ running.ObjectID, s streak) bool { return now.Sub(s.next) >= forgetAfter })
	}
}

// WithoutMessages returns a shallow copy of status with the condition messages removed. Comparing
// two of these copies shows whether anything other than a message has changed.
func WithoutMessages(status jsontree.Object) jsontree.Object {
	conditions, _ := status["conditions"].([]any)
	copies := make([]jsontree.Object, len(conditions))
	for i, c := range conditions {
		condition, _ := c.(jsontree.Object)
		copies[i] = maps.Clone(condition)
		delete(copies[i], "message")
	}

	status = maps.Clone(status)
	status["conditions"] = copies
	return status
}
