// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// load is the work of other tenants while one joins.
type load struct {
	flood          int           // keys of one tenant that change all the time
	pollers, each  int           // tenants that poll, and their keys
	every          time.Duration // how often they poll
	poll, priority int           // the priorities of their keys and of the joining ones
}

const (
	low           = -100 // as for the initial list
	reconcileTime = 100 * time.Millisecond
)

func tenantBeforeSlash(key string) string {
	tenant, _, _ := strings.Cut(key, "/")
	return tenant
}

// joinTime returns how long one worker needs for the keys of a tenant that joins after a minute.
func (l load) joinTime(t *testing.T, keys int, opts ...Opt[string]) (took time.Duration) {
	synctest.Test(t, func(*testing.T) {
		q := New("", opts...)
		defer q.ShutDown()
		for i := range l.flood {
			q.Add(fmt.Sprint("flood/", i))
		}
		for i := range l.pollers * l.each {
			first := l.every * time.Duration(i) / time.Duration(l.pollers*l.each)
			q.AddWithOpts(AddOpts{Priority: &l.poll, After: first}, fmt.Sprint(i%l.pollers, "/", i))
		}
		for i := range keys {
			q.AddWithOpts(AddOpts{Priority: &l.priority, After: time.Minute}, fmt.Sprint("joiner/", i))
		}
		joined := time.Now().Add(time.Minute)
		for left := keys; left > 0 && took < time.Hour; took = time.Since(joined) {
			key, _ := q.Get()
			time.Sleep(reconcileTime) // virtual time
			switch tenantBeforeSlash(key) {
			case "joiner":
				left--
			case "flood":
				q.Add(key)
			default:
				q.AddWithOpts(AddOpts{Priority: &l.poll, After: l.every}, key)
			}
			q.Done(key)
		}
	})
	return took
}

func TestFairIsNeverMuchWorse(t *testing.T) {
	for name, l := range map[string]load{
		"a flood, and tenants that poll":  {flood: 20, pollers: 10, each: 1, every: 30 * time.Second, poll: low, priority: low},
		"tenants that poll many keys":     {flood: 20, pollers: 10, each: 20, every: 30 * time.Second, poll: low, priority: low},
		"many tenants that poll":          {flood: 20, pollers: 100, each: 1, every: 30 * time.Second, poll: low, priority: low},
		"three priorities":                {flood: 20, pollers: 10, each: 1, every: 5 * time.Second, poll: -1, priority: low},
		"busy tenants with one priority":  {pollers: 30, each: 1, every: time.Millisecond},
		"busy tenants below, flood above": {flood: 20, pollers: 30, each: 1, every: time.Millisecond, poll: low},
	} {
		plain, fair := l.joinTime(t, 200), l.joinTime(t, 200, FairBy(tenantBeforeSlash))
		t.Logf("%s: %s with FairBy, %s without", name, fair, plain)
		if fair > 2*plain+AgeAfter {
			t.Errorf("%s: joining takes more than twice as long with FairBy", name)
		}
	}
}

func TestFairPassesAFlood(t *testing.T) {
	for priority, want := range map[int]time.Duration{0: 2 * time.Second, low: AgeAfter + 3*time.Second} {
		if got := (load{flood: 5000, priority: priority}).joinTime(t, 5, FairBy(tenantBeforeSlash)); got > want {
			t.Errorf("five keys with priority %d take %s, want at most %s", priority, got, want)
		}
	}
}
