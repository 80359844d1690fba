// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package writes

import (
	"context"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Context returns the context that is bound to the calling goroutine, or else context.Background().
func TestContextIsBoundToOneGoroutineUntilUnbind(t *testing.T) {
	outerCtx := t.Context()
	Current().Bind(outerCtx)

	// A subtest has its own goroutine and its own context.
	t.Run("another goroutine", func(t *testing.T) {
		wantContext(t, "before Bind", context.Background())

		Current().Bind(t.Context())
		wantContext(t, "after Bind", t.Context())

		Current().Unbind()
		wantContext(t, "after Unbind", context.Background())
	})
	wantContext(t, "after another goroutine's Unbind", outerCtx)

	// While nothing is bound, Context can skip the costly lookup of the goroutine's ID.
	Current().Unbind()
	expect.Equal(t, "number of bound goroutines", bound.Load(), 0)
}

func wantContext(t *testing.T, when string, want context.Context) {
	t.Helper()
	if got := Context(); got != want {
		t.Errorf("%s: Context() = %v, want %v", when, got, want)
	}
}
