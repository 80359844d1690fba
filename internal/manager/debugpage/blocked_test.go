// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"testing"
	"time"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// What blocks the whole process also blocks each controller, so its own page must name that too,
// and so must the page of an object that it has never seen.
func TestControllerPageNamesWhatBlocksIt(t *testing.T) {
	withKind := func(kind cache.KindContents) debugpage.Process {
		kind.Kind = "Widget"
		return debugpage.Process{Cache: []cache.KindContents{kind}}
	}
	tests := map[string]struct {
		process debugpage.Process
		shards  []debugpage.Shard
		want    string
	}{
		"a forbidden kind": {
			process: withKind(cache.KindContents{Error: "widgets is forbidden"}),
			want:    "Widget cache cannot list or watch widgets is forbidden",
		},
		"a watch that breaks later": {
			process: withKind(cache.KindContents{Synced: true, Error: "connection refused"}),
			want:    "Widget cache cannot list or watch connection refused",
		},
		"an unreadable object": {
			process: withKind(cache.KindContents{Synced: true, Unreadable: "x/web: no number"}),
			want:    "Widget cache unreadable objects x/web: no number",
		},
		"a forbidden Lease": {
			process: debugpage.Process{Leader: &debugpage.Leader{Error: "leases is forbidden"}},
			want:    "cannot acquire or renew leases is forbidden",
		},
		"a shard without an owner": {shards: []debugpage.Shard{{Number: 3}}, want: "shard 3 shards no owner"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			other := debugpage.Controller{Name: "b", Workers: 1, Objects: []debugpage.Object{failing("x/other", "no disk")}}
			page := newPage(tc.process, debugpage.Controller{Name: "a", Workers: 1}, other)
			page.ShowShards(func() []debugpage.Shard { return tc.shards })

			for _, path := range []string{"a", "a?q=web", "a/x/web"} {
				got := words(page, path)

				contains(t, got, tc.want)
				lacks(t, got, "No problems", "no disk")
			}
		})
	}
}

// A controller that waits for leadership has no problem, but the reader needs to know who leads.
func TestControllerPageNamesTheLeader(t *testing.T) {
	page := newPage(debugpage.Process{Leader: &debugpage.Leader{Identity: "host-2"}}, debugpage.Controller{Name: "a"})

	contains(t, words(page, "a"), "No problems.", "Leader: another process, host-2.")
}

// Each shard has its own workers, so an object can wait behind a hang while others are idle.
func TestSearchShowsTheHangOfOneShard(t *testing.T) {
	stuck := debugpage.Object{Name: "x/stuck", RunningSince: time.Now().Add(-time.Hour)}
	blocked := debugpage.Controller{Name: "a", Workers: 1, Ready: map[int]int{0: 1}, Objects: []debugpage.Object{stuck}}
	page := newPage(debugpage.Process{}, blocked, debugpage.Controller{Name: "a", Workers: 1})

	contains(t, words(page, "?q=web"), "x/stuck a running for")
}
