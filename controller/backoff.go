// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"sync"
	"time"

	"k8s.io/client-go/util/workqueue"
)

// backoffSlack is added to the cap on a delay, so that the cap is not zero at a key's first
// failure.
const backoffSlack = time.Second

// backoff is the rate limiter that a controller uses by default to delay the retries of a failing
// key. It is client-go's exponential backoff with one addition: a delay never exceeds the time for
// which the key has been failing, plus backoffSlack.
//
// The cap matters when events trigger reconciles ahead of the scheduled retry. client-go doubles
// the delay after each of those failures too, so a few events during a brief outage could postpone
// the next retry by a quarter of an hour. If every retry waits its full delay, the cap has no
// effect, because each delay is only 5 ms longer than the sum of all earlier ones.
type backoff[request comparable] struct {
	workqueue.TypedRateLimiter[request]

	mu           sync.Mutex
	failingSince map[request]time.Time
}

func newBackoff[request comparable]() *backoff[request] {
	return &backoff[request]{
		TypedRateLimiter: workqueue.NewTypedItemExponentialFailureRateLimiter[request](5*time.Millisecond, 1000*time.Second),
		failingSince:     map[request]time.Time{},
	}
}

// When records a failure and returns the delay before the retry.
func (b *backoff[request]) When(key request) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()

	since, failing := b.failingSince[key]
	if !failing {
		since = time.Now()
		b.failingSince[key] = since
	}
	return min(b.TypedRateLimiter.When(key), time.Since(since)+backoffSlack)
}

// Forget resets the backoff of key.
func (b *backoff[request]) Forget(key request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.failingSince, key)
	b.TypedRateLimiter.Forget(key)
}
