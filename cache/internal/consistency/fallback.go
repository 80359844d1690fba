// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

// errBehindOwnWrite is why a read of a filled cache waits.
var errBehindOwnWrite = errors.New("the watch has not brought an own write; client.DisableReadYourWritesConsistency reads without it")

const (
	// maxEventWait is how long a read waits for the event of an own write before it sends a small request.
	maxEventWait = 100 * time.Millisecond

	// maxDownloadWait is the same for a List that needs a large one.
	maxDownloadWait = 5 * time.Second

	// maxFailureWait is how long the watch may still answer a read whose request has failed.
	maxFailureWait = 2 * time.Second

	// A List is small if the server would send at most maxSmallList objects, and at most maxSurplus that it does not return.
	maxSmallList = 100
	maxSurplus   = 10

	// maxLiveGets is how many objects with an unclear state a small List asks for one by one.
	maxLiveGets = 8
)

// fallBack answers a read with the help of the API server, which it asks for as little as possible. ctx ends as soon as
// the store has caught up.
func (r *consistentRead) fallBack(ctx context.Context, behind []*ownwrites.Fact) readResult {
	result := r.askServer(ctx, behind)
	if result.err == nil {
		return result
	}
	if !listwatch.IsRefusal(result.err) {
		_ = listwatch.Sleep(ctx, maxFailureWait)
	}
	if ctx.Err() != nil {
		result.err = listwatch.TimeoutError(ctx, r.of.gvk, errBehindOwnWrite, result.err, r.of.source.Status().Err)
	}
	return result
}

func (r *consistentRead) askServer(ctx context.Context, behind []*ownwrites.Fact) readResult {
	downloadAt := time.Now().Add(maxDownloadWait)
	watchIsLate := r.of.lateSince.Load() != 0
	mayHaveNoEvent := slices.ContainsFunc(behind, func(f *ownwrites.Fact) bool { return !f.IsKnown() })
	if !watchIsLate && !mayHaveNoEvent {
		if err := listwatch.Sleep(ctx, maxEventWait); err != nil {
			return readResult{err: err}
		}
		if slices.ContainsFunc(behind, func(f *ownwrites.Fact) bool { return !f.Unclear && ownwrites.IsNumber(f.Version()) }) {
			r.of.lateSince.CompareAndSwap(0, time.Now().UnixNano())
		}
	}

	if r.q == nil {
		return r.tryOrAsk(ctx, r.selection)
	}

	// Asking for a few unclear objects may show that the store is good enough.
	small := r.isSmall()
	if result := r.clarify(ctx, small, downloadAt); result.done() {
		return result
	}

	selection := r.of.selectionOf(r.q) // a written object may have shown meanwhile that the transform changes labels
	if small && (selection.Labels == nil) == (r.selection.Labels == nil) {
		if err := r.of.live.waitForBudget(ctx); err != nil {
			return readResult{err: err}
		}
		return r.tryOrAsk(ctx, selection)
	}

	// A large list is costly, so the watch gets more time first.
	if r.pending.LacksVersions() {
		r.of.source.AskForVersion() // it lets any later event or bookmark end the wait
	}
	if err := listwatch.Sleep(ctx, time.Until(downloadAt)); err != nil {
		return readResult{err: err}
	}
	release, err := r.of.live.waitToDownload(ctx)
	if err != nil {
		return readResult{err: err}
	}
	defer release()
	return r.tryOrAsk(ctx, selection)
}

// tryOrAsk tries once more, because bookmarks wake nobody, and then answers the read with a request.
func (r *consistentRead) tryOrAsk(ctx context.Context, selection ownwrites.Selection) readResult {
	if result := r.try(); result.done() {
		return result
	}
	list, err := r.of.readLive(ctx, selection)
	if err != nil {
		return readResult{err: err}
	}
	found, err := r.findIn(list)
	return readResult{found: found, err: err}
}

// clarify asks for the objects that a List waits for although the store may be up to date, until the given time. It needs
// one request for each write, whose answer serves all reads.
func (r *consistentRead) clarify(ctx context.Context, small bool, until time.Time) readResult {
	for asked := map[*ownwrites.Fact]bool{}; ; {
		result := r.try()
		unclear := slices.DeleteFunc(slices.Clone(result.behind), func(f *ownwrites.Fact) bool {
			if !f.Unclear || asked[f] {
				return true
			}
			return f.Key() == "" && r.of.store.Count(f.Selection) > liveBurst // too large
		})
		if listIsCheaper := small && len(unclear) > maxLiveGets; listIsCheaper || len(unclear) == 0 {
			return result
		}
		for _, f := range unclear {
			if time.Now().After(until) {
				return result
			}
			asked[f] = true
			if err := r.of.clarify(ctx, f); err != nil {
				return readResult{err: err}
			}
		}
	}
}

// clarify reads the objects of a fact from the API server, unless another read has done so.
func (r *Reader) clarify(ctx context.Context, f *ownwrites.Fact) (err error) {
	if f.Key() == "" && !f.Replaced() {
		err = r.live.waitForBudget(ctx)
	}
	if err == nil && !f.Replaced() {
		_, err = r.readLive(ctx, f.Selection)
	}
	return err
}

// isSmall estimates from the store whether the server can answer a List with little more than its few objects.
func (r *consistentRead) isSmall() bool {
	sent := r.of.store.Count(r.selection)
	if sent > maxSmallList {
		return false
	}
	found, _ := r.findIn(nil) // the read itself returns the error
	found, _ = r.q.Page(found)
	return sent <= len(found)+maxSurplus
}
