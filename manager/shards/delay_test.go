// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/shards"
)

func TestShutdownDelayPassesOnceAndDelaysNoMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 40 * time.Second // longer than the grace period
		w := newWorld(t, 0)
		a := w.start("a", 2, func(o *manager.Options, _ *shards.Options) { o.ShutdownDelay = delay })
		settle()
		defer w.end(w.start("b", 2))
		time.Sleep(10 * time.Second)
		w.has("after b has joined", map[string]int{"a": 1, "b": 1})
		began := time.Now()
		w.end(a)
		if took := time.Since(began); took < delay || took > delay+time.Second {
			t.Errorf("stopped after %s, want %s", took, delay)
		}
	})
}
