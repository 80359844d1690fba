// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// childCountingContext never ends, and counts the derived contexts that are not yet cancelled.
type childCountingContext struct {
	context.Context
	done     chan struct{} // not nil, or package context would not register children
	children atomic.Int32
}

func (c *childCountingContext) Done() <-chan struct{} { return c.done }

// AfterFunc is called by package context for each new child, and stop when that is cancelled.
func (c *childCountingContext) AfterFunc(func()) (stop func() bool) {
	c.children.Add(1)
	return sync.OnceValue(func() bool {
		c.children.Add(-1)
		return true
	})
}

// Closing a watch must cancel the contexts that the server has derived for it. Otherwise they stay
// in memory as long as the caller's context does.
func TestClosedWatchLeavesNoContext(t *testing.T) {
	for _, query := range []string{"watch=true", "watch=true&timeoutSeconds=60"} {
		synctest.Test(t, func(t *testing.T) {
			ctx := &childCountingContext{Context: context.Background(), done: make(chan struct{})}
			res, err := servertest.New().RoundTrip(newRequest(ctx, "GET", "/api/v1/pods?"+query, nil))
			if err != nil {
				t.Fatal(err)
			}

			expect.ErrorIs(t, "Close", res.Body.Close(), nil)
			synctest.Wait()

			expect.Equal(t, "contexts left by "+query, ctx.children.Load(), 0)
		})
	}
}
