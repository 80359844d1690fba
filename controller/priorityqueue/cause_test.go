// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

func TestOnlyCausesWithTheSameChangeAreMerged(t *testing.T) {
	change := func(kind, field string, ids ...string) *Change {
		return &Change{Kind: kind, Fields: []string{field}, IDs: ids}
	}
	spec, status, node := change("Pod", "spec", "1"), change("Pod", "status", "2"), change("Node", "spec", "3")
	for want, changes := range map[string][]*Change{
		"2<nil> 1&{Pod [spec] [1]}":                                     {nil, spec, nil},
		"1&{Pod [spec] [1]} 1<nil>":                                     {spec, nil},
		"1&{Pod [spec] [1]} 1&{Pod [status] [2]} 2&{Node [spec] [3 4]}": {spec, status, node, change("Node", "spec", "4")},
		"10&{Pod [spec] [1 1 1 1 1 1 1 1]}":                             slices.Repeat([]*Change{spec}, 10),
	} {
		q := Trace(New[string]("").(Causal[string]), false)
		q.SetCause("test", Updated, types.NamespacedName{})
		for _, c := range changes {
			q.Describe = func(string) *Change { return c }
			q.Add("k")
		}
		taken, _ := q.Take()
		q.ShutDown()
		list, _ := taken.Causes()
		var got []string
		for _, c := range list {
			got = append(got, fmt.Sprintf("%d%v", c.Count, c.Change))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestTracedKeepsTheDelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := Trace(New[string]("").(Causal[string]), false)
		defer q.ShutDown()
		wantDelay := func(want time.Duration) {
			began := time.Now()
			q.Get()
			q.Done("k")
			if got := time.Since(began); got != want {
				t.Errorf("the key came after %s, want %s", got, want)
			}
		}
		q.AddAfter("k", time.Minute)
		wantDelay(time.Minute)
		for failures := range 20 {
			q.AddRateLimited("k")
			wantDelay(min(5*time.Millisecond<<failures, 1000*time.Second))
		}
	})
}

func TestNamesOfEvents(t *testing.T) {
	got := fmt.Sprint(Unknown, Initial, Created, Updated, Resynced, Deleted, Generic, Requeued, Retried, Retried+1)
	if want := "unknown initial created updated resynced deleted generic requeued retried unknown"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
