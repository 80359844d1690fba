// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package writes

import (
	"context"
	"testing"
)

func TestContextIsBoundToOneGoroutineUntilUnbind(t *testing.T) {
	check := func(want context.Context) {
		t.Helper()
		if got := Context(); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	Current().Bind(t.Context())
	t.Run("another goroutine", func(t *testing.T) {
		check(context.Background())
		Current().Bind(t.Context())
		check(t.Context())
		Current().Unbind()
		check(context.Background())
	})
	check(t.Context())
	Current().Unbind()
	if bound.Load() != 0 {
		t.Error("each write still has to find its goroutine")
	}
}
