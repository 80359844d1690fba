// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"fmt"
	"time"

	"k8s.io/client-go/util/workqueue"
)

// fallbackDelay is used when the rate limiter panics or returns a negative
// delay.
const fallbackDelay = time.Second

// Limiter wraps a user's rate limiter. If that panics or returns a negative
// delay, the fault is recorded and the delay is one second. It is safe for
// concurrent use if the wrapped limiter is.
type Limiter[T comparable] struct {
	Limiter  workqueue.TypedRateLimiter[T]
	Recorder *Recorder
}

// When implements workqueue.TypedRateLimiter.
func (l Limiter[T]) When(item T) (d time.Duration) {
	d = fallbackDelay // returned if the limiter panics
	defer l.recoverPanic(item)
	delay := l.Limiter.When(item)
	if delay < 0 {
		l.Recorder.Record(RateLimiter, item, fmt.Errorf("the rate limiter returned a negative delay: %s", delay))
		return fallbackDelay
	}
	return delay
}

// Forget implements workqueue.TypedRateLimiter.
func (l Limiter[T]) Forget(item T) {
	defer l.recoverPanic(item)
	l.Limiter.Forget(item)
}

// NumRequeues implements workqueue.TypedRateLimiter. It returns 0 if the
// wrapped limiter panics.
func (l Limiter[T]) NumRequeues(item T) int {
	defer l.recoverPanic(item)
	return l.Limiter.NumRequeues(item)
}

// recoverPanic must be deferred.
func (l Limiter[T]) recoverPanic(item T) {
	if r := recover(); r != nil {
		l.Recorder.Record(RateLimiter, item, fmt.Errorf("the rate limiter panicked: %v", r))
	}
}
