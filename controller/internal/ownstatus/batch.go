// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownstatus

import (
	"reflect"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// batch is the status writes of one call of keep.Status. Only their sum says whether anything has changed: a note may be saved and
// cleared again.
type batch struct {
	mu           sync.Mutex
	ended        bool
	onlyMessages bool
	first, last  map[string]any // the status before the first write and after the last one, without messages
	waiting      []func(onlyMessages bool)
}

// BeginBatch makes the writes of this reconcile one batch, until end is called.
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

// AddToBatch tells the open batch what a write has made of the status. Both arguments lack the messages of conditions.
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

// AfterBatch reports whether an update is an own write in a batch. If so, it calls then once that batch has ended.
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
