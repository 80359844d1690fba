// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package handler_test

import (
	"context"
	"testing"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/internal/expect"
)

// An update maps both the old and the new object. If the map function panics for one, the keys of
// the other are still queued. The panic then reaches the caller, so that the source can report it.
func TestPanicForOneObjectKeepsTheKeysOfTheOther(t *testing.T) {
	h := handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, obj string) []string {
		if obj == "bad" {
			panic("bad object")
		}
		return []string{obj}
	})
	cases := map[string]struct {
		oldObject, newObject string
		wantQueued           []string
	}{
		"panic for the old object": {oldObject: "bad", newObject: "new", wantQueued: []string{"new"}},
		"panic for the new object": {oldObject: "old", newObject: "bad", wantQueued: []string{"old"}},
		"panic for both":           {oldObject: "bad", newObject: "bad", wantQueued: nil},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			q := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[string]())
			defer q.ShutDown()
			update := event.TypedUpdateEvent[string]{ObjectOld: tc.oldObject, ObjectNew: tc.newObject}

			recovered := catchPanic(func() { h.Update(t.Context(), update, q) })

			expect.Equal(t, "panic", recovered, "bad object")
			expect.Equal(t, "queued keys", takeAll(q), tc.wantQueued)
		})
	}
}

// catchPanic calls f, and returns the value that it panics with.
func catchPanic(f func()) (recovered any) {
	defer func() { recovered = recover() }()
	f()
	return nil
}

// takeAll empties q, and returns its keys in order.
func takeAll(q workqueue.TypedInterface[string]) (keys []string) {
	for q.Len() > 0 {
		key, _ := q.Get()
		keys = append(keys, key)
	}
	return keys
}
