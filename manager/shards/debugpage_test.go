// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/shards"
)

// newWorld is a fake cluster with one ConfigMap per namespace. Its start method runs a replica
// whose only controller reconciles those ConfigMaps, and end stops replicas.

// The page lists the owners of all shards, and merges the controllers and caches of the local ones.
func TestDebugPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const namespaceCount, shardCount = 12, 4
		cluster := newWorld(t, namespaceCount)
		page, withPage := newDebugPage()
		a := cluster.start("a", shardCount, withPage)
		b := cluster.start("b", shardCount)
		time.Sleep(15 * time.Second) // lets the replicas balance the shards

		got := getOverview(t, page)
		cluster.end(a, b)

		owners := shardsPerReplica{}
		for _, shard := range got.Shards {
			name := cluster.processes[shard.Owner] // Owner is a generated identity
			owners[name]++
			expect.Equal(t, "Self of a shard of "+name, shard.Self, name == "a")
		}
		expect.Equal(t, "owners", owners, shardsPerReplica{"a": 2, "b": 2})

		if len(got.Controllers) != 1 || len(got.Cache) != 1 {
			t.Fatalf("got the overview %+v, want one controller and one cached kind", got)
		}
		cachedObjects := got.Cache[0].Objects
		expect.Equal(t, "the cache has objects", cachedObjects > 0, true)
		expect.Equal(t, "reconciled objects", len(got.Controllers[0].Objects), cachedObjects)
	})
}

// The replica reads the leases only every two seconds, but shows at once which it has acquired.
func TestDebugPageAfterStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const namespaceCount, shardCount = 12, 4
		cluster := newWorld(t, namespaceCount)
		page, withPage := newDebugPage()
		replica := cluster.start("a", shardCount, withPage)
		defer cluster.end(replica)

		// Wait only until all ConfigMaps are reconciled.
		deadline := time.Now().Add(time.Minute)
		for len(cluster.unfinished()) > 0 && time.Now().Before(deadline) {
			time.Sleep(10 * time.Millisecond)
		}
		got := getOverview(t, page)

		expect.Equal(t, "number of shards", len(got.Shards), shardCount)
		for _, shard := range got.Shards {
			if shard.Owner == "" || !shard.Self {
				t.Errorf("got the shard %+v, want this replica as its owner", shard)
			}
		}
	})
}

// newDebugPage returns an empty page, and the option that makes a replica use it.
func newDebugPage() (*debugpage.Page, replicaOption) {
	page := debugpage.New(func() debugpage.Process { return debugpage.Process{} })
	return page, func(o *manager.Options, _ *shards.Options) { o.Controller.DebugPage = page }
}

func getOverview(t *testing.T, page *debugpage.Page) (overview debugpage.Overview) {
	t.Helper()
	response := httptest.NewRecorder()
	page.ServeHTTP(response, httptest.NewRequest(http.MethodGet, debugpage.Path+"?format=json", nil))
	expect.ErrorIs(t, "decoding the page", json.Unmarshal(response.Body.Bytes(), &overview), nil)
	return overview
}
