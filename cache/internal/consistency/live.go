// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

const (
	// These constants set the rate limit for an informer's live lists, which are the Lists that it
	// sends to the API server because its store is behind. The limit counts objects: liveRate per
	// second on average, with bursts of liveBurst. Each request counts as requestCost extra objects,
	// because the server may have to scan all objects to answer it.
	liveRate    = 100
	liveBurst   = 1000
	requestCost = 5

	// After a large list, the next one has to wait long enough to maintain liveRate. The pause is
	// clamped to these bounds.
	minDownloadPause = time.Second
	maxDownloadPause = time.Minute
)

// liveLimits throttles the live lists of one informer. A lagging watch can mean that the API server
// is already slow, and sending it every List would overload it.
//
// Small lists (see maxSmallList) draw on a budget of objects. Large lists, called downloads, run
// one at a time with a pause between them.
type liveLimits struct {
	budget   *rate.Limiter
	received atomic.Int64 // total number of objects that live lists have returned

	// download acts as a lock. While no download is running, it holds one value: the earliest time
	// at which the next download may start.
	download chan time.Time
}

func newLiveLimits() *liveLimits {
	l := &liveLimits{budget: rate.NewLimiter(liveRate, liveBurst), download: make(chan time.Time, 1)}
	l.download <- time.Time{}
	return l
}

// waitForBudget waits until a small list may be sent.
func (l *liveLimits) waitForBudget(ctx context.Context) error {
	// Avoid Limiter.Wait, which fails at once if the delay would exceed the deadline of ctx. The
	// watch may still answer the read before that deadline.
	reservation := l.budget.ReserveN(time.Now(), requestCost)
	err := listwatch.Sleep(ctx, reservation.Delay())
	if err != nil {
		reservation.Cancel()
	}
	return err
}

// pay charges the objects of a list to the budget. The charge is capped at liveBurst, so that a
// download does not starve small lists.
func (l *liveLimits) pay(objects int) {
	l.received.Add(int64(objects))
	l.budget.ReserveN(time.Now(), min(objects, liveBurst))
}

// waitToDownload waits until a large list may be sent. The caller must call release when the list
// has ended.
func (l *liveLimits) waitToDownload(ctx context.Context) (release func(), err error) {
	var earliest time.Time
	select {
	case earliest = <-l.download:
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	if err := listwatch.Sleep(ctx, time.Until(earliest)); err != nil {
		l.download <- earliest
		return nil, err
	}

	receivedBefore := l.received.Load()
	return func() {
		pause := time.Duration(l.received.Load()-receivedBefore) * time.Second / liveRate
		l.download <- time.Now().Add(min(max(pause, minDownloadPause), maxDownloadPause))
	}, nil
}

// readLive reads the objects in s from the API server. It records the result in r.writes, so that
// no later read returns an older state, and returns that record.
func (r *Reader) readLive(ctx context.Context, s ownwrites.Selection) (*ownwrites.Fact, error) {
	pending, objects := r.writes.Pending(s), map[string]ownwrites.Object{}
	if s.Key() == "" { // reads of a single object are not charged
		defer func() { r.live.pay(len(objects)) }()
	}

	version, err := r.list(ctx, s, pending.Newest(r.source.Version()), objects)
	if err != nil {
		return nil, fmt.Errorf("the cache of %s has not yet observed a write by this client, and the live read failed: %w", r.gvk, err)
	}
	return r.writes.RecordLiveRead(objects, version, pending), nil
}

// list calls Source.List, and records a Forbidden response for WroteSinceRefusal.
func (r *Reader) list(ctx context.Context, s ownwrites.Selection, seenVersion string, into map[string]ownwrites.Object) (string, error) {
	writeCount := r.writeCount.Load()
	version, err := r.source.List(ctx, s, seenVersion, into)
	if apierrors.IsForbidden(err) {
		r.writeCountAtRefusal.Store(writeCount)
	}
	return version, err
}
