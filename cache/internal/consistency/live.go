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
	// The live lists of an informer may transfer liveBurst objects at once, and liveRate each second in the long run. A
	// request counts as requestCost objects more, because the server may have to look at all objects to answer it.
	liveRate    = 100
	liveBurst   = 1000
	requestCost = 5

	// The pause after a download is as long as liveRate demands, within these limits.
	minDownloadPause = time.Second
	maxDownloadPause = time.Minute
)

// liveLimits keeps the live lists of one informer from overloading an API server that is slow already.
type liveLimits struct {
	budget   *rate.Limiter
	received atomic.Int64   // objects, in all
	download chan time.Time // holds the earliest time of the next download while none is running
}

func newLiveLimits() *liveLimits {
	l := &liveLimits{budget: rate.NewLimiter(liveRate, liveBurst), download: make(chan time.Time, 1)}
	l.download <- time.Time{}
	return l
}

// waitForBudget waits until a small list may be sent.
func (l *liveLimits) waitForBudget(ctx context.Context) error {
	// Limiter.Wait would fail at once if ctx ends too soon, although the watch may still answer the read.
	reservation := l.budget.ReserveN(time.Now(), requestCost)
	err := listwatch.Sleep(ctx, reservation.Delay())
	if err != nil {
		reservation.Cancel()
	}
	return err
}

// pay counts the objects of a list. A download counts as at most liveBurst, so that small lists can go on beside it.
func (l *liveLimits) pay(objects int) {
	l.received.Add(int64(objects))
	l.budget.ReserveN(time.Now(), min(objects, liveBurst))
}

// waitToDownload waits until a large list may be sent. The caller calls release when that has ended.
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
	before := l.received.Load()
	return func() {
		pause := time.Duration(l.received.Load()-before) * time.Second / liveRate
		l.download <- time.Now().Add(min(max(pause, minDownloadPause), maxDownloadPause))
	}, nil
}

// readLive reads a selection from the API server, and records the result.
func (r *Reader) readLive(ctx context.Context, s ownwrites.Selection) (*ownwrites.Fact, error) {
	before, objects := r.writes.Pending(s), map[string]ownwrites.Object{}
	if s.Key() == "" {
		defer func() { r.live.pay(len(objects)) }()
	}
	version, err := r.list(ctx, s, before.Newest(r.source.Version()), objects)
	if err != nil {
		return nil, fmt.Errorf("the cache of %s lacks an own write, and the API server does not answer instead: %w", r.gvk, err)
	}
	return r.writes.RecordList(objects, version, before), nil
}

// list is Source.List, and notes a refusal.
func (r *Reader) list(ctx context.Context, s ownwrites.Selection, seen string, into map[string]ownwrites.Object) (string, error) {
	accepted := r.accepted.Load()
	version, err := r.source.List(ctx, s, seen, into)
	if apierrors.IsForbidden(err) {
		r.acceptedAtRefusal.Store(accepted)
	}
	return version, err
}
