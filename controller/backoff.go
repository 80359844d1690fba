// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"sync"
	"time"

	"k8s.io/client-go/util/workqueue"
)

// backoffSlack is the most by which a delay may exceed the time that its key has been failing.
const backoffSlack = time.Second

// backoff is client-go's exponential backoff, limited by how long a key has been failing.
//
// client-go doubles the delay after each failure, even if an event started the reconcile early. A
// few events during an outage of seconds could thus put off the next retry by a quarter of an hour.
// Without such events the limit has no effect, because each delay is only 5 ms longer than the sum
// of all earlier ones.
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

// When counts a failure, and returns the delay of its retry.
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
