// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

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
	if !isRefusal(result.err) {
		_ = sleep(ctx, maxFailureWait)
	}
	if ctx.Err() != nil {
		result.err = timeoutError(ctx, r.i.gvk, errBehindOwnWrite, result.err, r.i.lister.health.latestError())
	}
	return result
}

func (r *consistentRead) askServer(ctx context.Context, behind []*ownwrites.Fact) readResult {
	downloadAt := time.Now().Add(maxDownloadWait)
	// No event is near if another read has waited in vain since the last one, and none may come for an unknown outcome.
	if r.i.counts.lateSince.Load() == 0 && !slices.ContainsFunc(behind, func(f *ownwrites.Fact) bool { return !f.IsKnown() }) {
		if err := sleep(ctx, maxEventWait); err != nil {
			return readResult{err: err}
		}
		if slices.ContainsFunc(behind, func(f *ownwrites.Fact) bool { return !f.Unclear && ownwrites.IsNumber(f.Version()) }) {
			r.i.counts.lateSince.CompareAndSwap(0, time.Now().UnixNano())
		}
	}
	if r.q == nil {
		return r.tryOrAsk(ctx, r.selection)
	}
	small := r.isSmall()
	if result := r.clarify(ctx, small, downloadAt); result.done() {
		return result
	}
	selection := r.i.selectionOf(r.q) // a written object may have shown meanwhile that the transform changes labels
	if small && (selection.Labels == nil) == (r.selection.Labels == nil) {
		if err := r.i.live.waitForBudget(ctx); err != nil {
			return readResult{err: err}
		}
		return r.tryOrAsk(ctx, selection)
	}
	if r.pending.LacksVersions() {
		r.i.lister.askForVersion() // it lets any later event or bookmark end the wait
	}
	if err := sleep(ctx, time.Until(downloadAt)); err != nil {
		return readResult{err: err}
	}
	release, err := r.i.live.waitToDownload(ctx)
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
	list, err := r.i.readLive(ctx, selection)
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
			return !f.Unclear || asked[f] || f.Key() == "" && r.i.countInStore(f.Selection) > liveBurst
		})
		if len(unclear) == 0 || small && len(unclear) > maxLiveGets {
			return result
		}
		for _, f := range unclear {
			if time.Now().After(until) {
				return result
			}
			asked[f] = true
			if err := r.i.clarify(ctx, f); err != nil {
				return readResult{err: err}
			}
		}
	}
}

// clarify reads the objects of a fact from the API server, unless another read has done so.
func (i *informer) clarify(ctx context.Context, f *ownwrites.Fact) (err error) {
	if f.Key() == "" && !f.Replaced() {
		err = i.live.waitForBudget(ctx)
	}
	if err == nil && !f.Replaced() {
		_, err = i.readLive(ctx, f.Selection)
	}
	return err
}

// isSmall estimates from the store whether the server can answer a List with little more than its few objects.
func (r *consistentRead) isSmall() bool {
	sent := r.i.countInStore(r.selection)
	if sent > maxSmallList {
		return false
	}
	found, _ := r.findIn(nil) // the read itself returns the error
	found, _ = page(found, r.q)
	return sent <= len(found)+maxSurplus
}

func (i *informer) countInStore(s ownwrites.Selection) int {
	found, _ := i.index.find(&query{namespace: s.Namespace, labels: s.Labels}) // only field indexes fail
	if s.Name != "" {
		found = slices.DeleteFunc(found, func(it item) bool { return it.name() != s.Name })
	}
	return len(found)
}

// selectionOf returns the part of a query that the API server can apply.
func (i *informer) selectionOf(q *query) ownwrites.Selection {
	s := ownwrites.Selection{Namespace: q.namespace}
	if q.labels != nil && !i.lister.changesLabels.Load() {
		s.Labels = forServer(q.labels)
	}
	for _, t := range q.fields {
		switch _, function := i.index.function(t.field); {
		case t.not || function != nil:
		case t.field == metav1.ObjectNameField:
			s.Name = t.value
		case t.field == namespaceField && s.Namespace == "" && i.reader.namespaced && i.lister.namespace == "":
			s.Namespace = t.value
		}
	}
	return s
}

// forServer returns the requirements of a selector that a server accepts, or nil if there are none. The cache also takes
// keys and values that no label can have.
func forServer(selector labels.Selector) labels.Selector {
	requirements, _ := selector.Requirements()
	valid := slices.DeleteFunc(slices.Clone(requirements), func(r labels.Requirement) bool {
		_, err := labels.NewRequirement(r.Key(), r.Operator(), r.ValuesUnsorted())
		return err != nil
	})
	if len(valid) == 0 {
		return nil
	}
	return labels.NewSelector().Add(valid...)
}
