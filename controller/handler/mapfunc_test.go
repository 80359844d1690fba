// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package handler_test

import (
	"context"
	"fmt"
	"testing"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/internal/expect"
)

func TestPanicForOneObjectKeepsTheKeysOfTheOther(t *testing.T) {
	h := handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, obj string) []string {
		if obj == "bad" {
			panic("bad object")
		}
		return []string{obj}
	})
	for _, c := range []struct {
		before, after string
		want          []string
	}{
		{"bad", "new", []string{"new"}},
		{"old", "bad", []string{"old"}},
		{"bad", "bad", nil},
	} {
		t.Run(c.before+" to "+c.after, func(t *testing.T) {
			q := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[string]())

			func() {
				defer func() { expect.Equal(t, "the panic that the source counts", fmt.Sprint(recover()), "bad object") }()
				h.Update(t.Context(), event.TypedUpdateEvent[string]{ObjectOld: c.before, ObjectNew: c.after}, q)
			}()

			q.ShutDown()
			var got []string
			for key, empty := q.Get(); !empty; key, empty = q.Get() {
				got = append(got, key)
			}
			expect.Equal(t, "queued", got, c.want)
		})
	}
}
