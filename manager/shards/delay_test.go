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

// ShutdownDelay applies once to the whole process. If each shard's manager waited for it too, the
// process would take twice as long to stop, and each move of a shard would be delayed.
func TestShutdownDelayPassesOnceAndDelaysNoMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const namespaceCount, shardCount = 0, 2
		const delay = 40 * time.Second // longer than the default GracefulShutdownTimeout
		withDelay := func(o *manager.Options, _ *shards.Options) { o.ShutdownDelay = delay }
		cluster := newWorld(t, namespaceCount)
		replicaA := cluster.start("a", shardCount, withDelay)
		settle()

		// A second replica gets its shard long before the delay could have passed.
		replicaB := cluster.start("b", shardCount)
		defer cluster.end(replicaB)
		time.Sleep(10 * time.Second)
		cluster.has("after b has joined", shardsPerReplica{"a": 1, "b": 1})

		began := time.Now()
		cluster.end(replicaA) // stops it and waits
		if took := time.Since(began); took < delay || took > delay+time.Second {
			t.Errorf("replica a stopped after %s, want about %s", took, delay)
		}
	})
}
