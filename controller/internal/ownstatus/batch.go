// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownstatus

import (
	"context"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// batch is the status writes of one reconcile. Only their sum says whether anything has changed: a note may be saved and cleared again.
type batch struct {
	mu           sync.Mutex
	ended        bool
	onlyMessages bool
	waiting      []func(onlyMessages bool)
}

// NoteOnlyMessages says that the writes of this reconcile have together changed at most the messages of conditions.
func NoteOnlyMessages(ctx context.Context) {
	if now, ok := ctx.Value(contextKey{}).(reconciling); ok {
		now.batch.mu.Lock()
		defer now.batch.mu.Unlock()
		now.batch.onlyMessages = true
	}
}

func (b *batch) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ended = true
	for _, then := range b.waiting {
		then(b.onlyMessages)
	}
	b.waiting = nil
}

// AfterReconcile reports whether an update is an own write. If so, it calls then once the reconcile that made it has ended.
func (f *Filter) AfterReconcile(before, after metav1.Object, then func(onlyMessages bool)) bool {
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
