// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownstatus

import (
	"reflect"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// batch is the writes of a status within one call of keep.Status. It decides how soon the readers of the object hear of them.
//
// Take two Sites that list each other with TrackReads, and whose reconciles fail with a new request ID in each error. Each failure
// writes a new message. If that write woke the other Site at once, the two would wake each other for ever, and neither would back off. So
// TrackReads delays the news of a write that changes only messages.
//
// A single write cannot show that. For example, keep.External saves a condition before it calls the provider, and keep.Status removes the
// condition again if the provider has refused the call. Each of these two writes changes more than messages, but together they do not.
// So the events wait until the call of keep.Status has ended, and the status before its first write is compared with the status after
// its last one.
type batch struct {
	mu           sync.Mutex
	ended        bool
	onlyMessages bool                      // the result of that comparison, once ended is set
	first, last  map[string]any            // the status before the first write and after the last one, without messages
	waiting      []func(onlyMessages bool) // one for each event that has arrived before the end
}

// BeginBatch collects the writes of this reconcile in a new batch, until end is called. Batches can be nested.
func (f *Filter) BeginBatch() (end func()) {
	if f == nil {
		return func() {}
	}
	b := &batch{}
	outer := f.open.Swap(b)
	return func() {
		f.open.Store(outer)
		b.end()
	}
}

// AddToBatch tells the open batch, if there is one, what the status was before and after a successful write. The caller has removed the
// messages of conditions from both.
func (f *Filter) AddToBatch(before, after map[string]any) {
	b := f.open.Load()
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.first == nil {
		b.first = before
	}
	b.last = after
}

// end gives the verdict to the events that have waited for it.
func (b *batch) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ended = true
	b.onlyMessages = b.first != nil && reflect.DeepEqual(b.first, b.last)
	for _, then := range b.waiting {
		then(b.onlyMessages)
	}
	b.first, b.last, b.waiting = nil, nil, nil
}

// AfterBatch reports whether the update from before to after is an own write that belongs to a batch. If so, the caller leaves the event
// to the function then, which is called when the batch ends, or at once if it has ended. If not, the caller handles the event as usual.
//
// then may be called while the batch is locked, so it must not use the batch.
func (f *Filter) AfterBatch(before, after metav1.Object, then func(onlyMessages bool)) bool {
	found, known := f.writes.Get(versionOf(before))
	if !known || found.(*write).batch == nil || f.resultOf(before) != after.GetResourceVersion() {
		return false
	}
	b := found.(*write).batch
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended {
		then(b.onlyMessages)
	} else {
		b.waiting = append(b.waiting, then)
	}
	return true
}
