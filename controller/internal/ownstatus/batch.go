// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownstatus

import (
	"reflect"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A batch groups the status writes made during one keep.Status call. It determines how soon
// TrackReads queues other objects that have read the written object.
//
// Consider two objects that read each other and whose reconciles keep failing with a new request ID
// in each error, so that every failure writes a new message. If that write queued the other object
// immediately, the two would wake each other forever without backing off. TrackReads therefore
// delays the event for a write that changes only messages.
//
// Writes cannot be judged individually. For example, keep.External saves a condition before calling
// the provider, and keep.Status removes it again if the provider rejects the call. Each write
// changes more than messages, but the two together don't. Events are therefore held until
// keep.Status returns, and the status before its first write is compared with the status after its
// last.
type batch struct {
	mu           sync.Mutex
	ended        bool
	onlyMessages bool // the writes changed nothing but messages; valid once ended is set

	// first is the status before the first write, and last the status after the latest one. Both
	// have their messages removed.
	first, last map[string]any

	// callbacks has an entry for each event that arrived before the batch ended.
	callbacks []func(onlyMessages bool)
}

// BeginBatch collects the writes of this reconcile in a new batch, until end is called. Batches can
// be nested.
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

// AddToBatch records the status before and after a successful write in the open batch, if there is
// one. The caller must have removed the messages of conditions from both.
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

// end determines whether only messages have changed, and passes the result to the callbacks.
func (b *batch) end() {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.ended = true
	b.onlyMessages = b.first != nil && reflect.DeepEqual(b.first, b.last)
	for _, callback := range b.callbacks {
		callback(b.onlyMessages)
	}
	b.first, b.last, b.callbacks = nil, nil, nil
}

// AfterBatch reports whether the update from before to after is one of this controller's writes and
// belongs to a batch. If so, callback takes over the event, and is called when the batch ends (or
// immediately, if it already has). Otherwise the caller must handle the event as usual.
//
// callback is called with the batch locked, so it must not use the batch.
func (f *Filter) AfterBatch(before, after metav1.Object, callback func(onlyMessages bool)) bool {
	found, known := f.writes.Get(versionOf(before))
	if !known || found.(*write).batch == nil || f.resultOf(before) != after.GetResourceVersion() {
		return false
	}

	b := found.(*write).batch
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended {
		callback(b.onlyMessages)
	} else {
		b.callbacks = append(b.callbacks, callback)
	}
	return true
}
