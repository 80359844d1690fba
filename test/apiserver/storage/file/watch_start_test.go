// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"testing"

	"k8s.io/apimachinery/pkg/watch"
)

// A watch from version 0 starts with the state at the time of the call, however late its goroutine
// runs. The write races with that goroutine, so the test has many rounds.
func TestWatchSeesEachWriteAfterItsCall(t *testing.T) {
	pods := newTestStorage(t, Options{Mode: Memory})
	for round := 0; round < 100 && !t.Failed(); round++ {
		before := pods.set(t, "a", "before", nil)

		w := pods.watch(t, 0, nil)
		after := pods.set(t, "a", "after", nil)

		if got, want := next(t, w), (record{kind: watch.Added, name: "a", rev: before, text: "before"}); got != want {
			t.Fatalf("first event = %v, want %v", got, want)
		}
		wantEqual(t, "second event", next(t, w), record{kind: watch.Modified, name: "a", rev: after, text: "after"})
		wantEqual(t, "the watch still holds its initial objects", w.(*watcher).initial.index.tree != nil, false)
		w.Stop()
	}
}
