// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// parentContext never ends, and counts the contexts that wait for its end.
type parentContext struct {
	context.Context
	done     chan struct{}
	children atomic.Int32
}

func (c *parentContext) Done() <-chan struct{} { return c.done }

func (c *parentContext) AfterFunc(func()) (stop func() bool) {
	c.children.Add(1)
	return sync.OnceValue(func() bool { return c.children.Add(-1) >= 0 })
}

func TestClosedWatchLeavesNoContext(t *testing.T) {
	for _, query := range []string{"watch=true", "watch=true&timeoutSeconds=60"} {
		synctest.Test(t, func(t *testing.T) {
			ctx := &parentContext{Context: context.Background(), done: make(chan struct{})}
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://server.test/api/v1/pods?"+query, nil)
			if err != nil {
				t.Fatal(err)
			}
			resp, err := servertest.New().RoundTrip(req)
			if err != nil {
				t.Fatal(err)
			}

			expect.ErrorIs(t, "Close", resp.Body.Close(), nil)
			synctest.Wait()

			expect.Equal(t, "contexts left by "+query, ctx.children.Load(), 0)
		})
	}
}
