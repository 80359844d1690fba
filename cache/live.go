// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/time/rate"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

const (
	// livePageSize is the number of objects in a page of a live list, and maxLiveWait how long one request may take.
	livePageSize = 500
	maxLiveWait  = 30 * time.Second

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
	err := sleep(ctx, reservation.Delay())
	if err != nil {
		reservation.Cancel()
	}
	return err
}

// pay counts the objects of a list. Of a download, only a part is charged to small lists, which must go on beside it.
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
	if err := sleep(ctx, time.Until(earliest)); err != nil {
		l.download <- earliest
		return nil, err
	}
	before := l.received.Load()
	return func() {
		pause := time.Duration(l.received.Load()-before) * time.Second / liveRate
		l.download <- time.Now().Add(min(max(pause, minDownloadPause), maxDownloadPause))
	}, nil
}

// readLive reads a selection from the API server, as the store would hold it, and records the result. It sends a list also
// for one object: unlike a Get, that applies the cache's selectors, and its answer has a version if there is no such object.
func (i *informer) readLive(ctx context.Context, s ownwrites.Selection) (*ownwrites.Fact, error) {
	before, objects := i.writes.Pending(s), map[string]ownwrites.Object{}
	checkRestore := i.expectVersion(before)
	if s.Key() == "" {
		defer func() { i.live.pay(len(objects)) }()
	}
	version, err := i.readPages(ctx, s, objects)
	if err != nil {
		return nil, fmt.Errorf("the cache of %s lacks an own write, and the API server does not answer instead: %w", i.gvk, err)
	}
	checkRestore(version)
	return i.writes.RecordList(objects, version, before), nil
}

// readPages adds the objects of a selection to a map, and returns the version of the answer.
func (i *informer) readPages(ctx context.Context, s ownwrites.Selection, into map[string]ownwrites.Object) (string, error) {
	opts := metav1.ListOptions{Limit: livePageSize}
	if s.Name != "" {
		opts.FieldSelector = fields.OneTermEqualSelector(metav1.ObjectNameField, s.Name).String()
	}
	if s.Labels != nil {
		opts.LabelSelector = s.Labels.String()
	}
	for {
		page, err := i.readPage(ctx, cmp.Or(s.Namespace, i.lister.namespace), opts, into)
		if opts.Continue = page.Continue; err != nil || opts.Continue == "" {
			return page.ResourceVersion, err
		}
	}
}

// readPage adds the objects of one answer to a map.
func (i *informer) readPage(ctx context.Context, namespace string, opts metav1.ListOptions, into map[string]ownwrites.Object) (metav1.ListMeta, error) {
	// client-go would log an error for each request that an event has made needless. Real failures are returned.
	ctx, cancel := context.WithTimeout(logr.NewContext(ctx, logr.Discard()), maxLiveWait)
	defer cancel()
	i.counts.live.Add(1)
	list, err := i.lister.list(ctx, namespace, opts)
	if err != nil {
		if ctx.Err() != nil {
			err = timeoutError(ctx, i.gvk, err)
		}
		return metav1.ListMeta{}, err
	}
	// The store's copy of an object saves memory, unless the server has given out the same versions twice.
	sameHistory := ownwrites.AtLeast(list.ResourceVersion, i.storeVersion())
	for _, listed := range list.Items {
		obj, ok := listed.(metav1.Object)
		if !ok {
			return metav1.ListMeta{}, fmt.Errorf("%T has no metadata", listed)
		}
		key := keyOf(obj)
		if stored := i.stored(key); sameHistory && stored != nil && stored.GetResourceVersion() == obj.GetResourceVersion() {
			obj = stored
		}
		into[key] = obj
	}
	return list.ListMeta, nil
}
