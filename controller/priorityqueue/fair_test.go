// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/internal/expect"
)

// firstLetter is the tenant of a key in these tests: "a1" belongs to "a". It panics for "".
func firstLetter(key string) string { return key[:1] }

func ExampleFairBy() {
	q := New("", FairBy(func(key string) string { return key[:1] }))
	defer q.ShutDown()
	q.AddWithOpts(AddOpts{}, "a1", "a2", "a3", "b1", "b2", "c1")
	for q.Len() > 0 {
		key, _ := q.Get()
		fmt.Print(key, " ")
		q.Done(key)
	}
	// Output: a1 b1 c1 a2 b2 a3
}

// fairQueue is a queue with FairBy(firstLetter), and helpers for a test.
type fairQueue struct {
	*queue[string]
	t *testing.T
}

func newFairQueue(t *testing.T) fairQueue {
	q := New("", FairBy(firstLetter)).(*queue[string])
	t.Cleanup(q.ShutDown)
	return fairQueue{queue: q, t: t}
}

func (q fairQueue) addEach(keys ...string) {
	for _, key := range keys {
		q.Add(key)
	}
}

func (q fairQueue) addWithPriority(priority int, keys ...string) {
	q.AddWithOpts(AddOpts{Priority: &priority}, keys...)
}

// expectGets checks the results of the next calls of Get. It does not call Done.
func (q fairQueue) expectGets(keys ...string) {
	q.t.Helper()
	for i, want := range keys {
		if got, _ := q.Get(); got != want {
			q.t.Fatalf("after %q, Get returned %q, want %q", keys[:i], got, want)
		}
	}
}

// expectEmpty checks that no priority level still holds a key or remembers a tenant.
func (q fairQueue) expectEmpty() {
	q.t.Helper()
	for _, level := range q.levels {
		ready := level.ready.(*turns[string])
		expect.Equal(q.t, "keys left", ready.size(), 0)
		expect.Equal(q.t, "tenants left", len(ready.byTenant), 0)
		expect.Equal(q.t, "turns left", ready.order.Len(), 0)
	}
}

// Within a priority, tenants take turns. A key that has waited for ageAfter may go out of turn.
func TestFair(t *testing.T) {
	scenarios := map[string]func(q fairQueue){
		"priority comes before fairness": func(q fairQueue) {
			q.Add("b1")
			q.addWithPriority(1, "a1", "a2")
			q.expectGets("a1", "a2", "b1")
		},
		"raising a key's priority does not use up its tenant's turn": func(q fairQueue) {
			q.addEach("a1", "a2", "b1")
			q.addWithPriority(1, "a1")
			q.expectGets("a1", "a2", "b1")
		},
		"a key that is being processed blocks no other": func(q fairQueue) {
			q.Add("a1")
			q.expectGets("a1")
			q.addEach("a1", "b1") // a1 must wait for Done
			q.expectGets("b1")
			q.addEach("a2", "b2")
			q.expectGets("a2")
			q.Done("a1")
			q.expectGets("b2", "a1")
		},
		"a tenant that ran out of keys rejoins at the end": func(q fairQueue) {
			q.addEach("a1", "b1", "b2")
			q.expectGets("a1")
			q.Add("a2")
			q.expectGets("b1", "a2", "b2")
		},
		"delayed keys take turns": func(q fairQueue) {
			q.AddAfter("a1", time.Second)
			q.AddAfter("a2", time.Second)
			q.AddAfter("b1", time.Second)
			time.Sleep(ageAfter)
			q.expectGets("a1", "b1", "a2")
		},
		"an old backlog gets every second turn": func(q fairQueue) {
			q.addEach("a1", "a2", "a3")
			time.Sleep(ageAfter)
			q.addEach("b1", "c1", "d1", "e1")
			q.expectGets("a1", "b1", "a2", "c1", "a3", "d1", "e1")
		},
		"a new backlog gets no extra turns": func(q fairQueue) {
			q.addEach("a1", "a2", "a3", "b1", "c1", "d1")
			q.expectGets("a1", "b1", "c1", "d1", "a2", "a3")
		},
		"an old key of a lower priority gets the fourth turn": func(q fairQueue) {
			q.addWithPriority(1, "a1", "a2", "a3", "a4")
			q.Add("b1")
			time.Sleep(ageAfter)
			q.expectGets("a1", "a2", "a3", "b1", "a4")
		},
		"a panic in the tenant function loses no key": func(q fairQueue) {
			q.addEach("a1", "a2", "")
			q.expectGets("a1", "", "a2")
		},
	}
	for name, run := range scenarios {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := newFairQueue(t)

				run(q)

				q.expectEmpty()
			})
		})
	}
}

// Every fourth turn goes to the key that has waited longest in any of the lower priorities.
func TestFairAgesTheOldestOfAllLowerPriorities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newFairQueue(t)
		for i, priority := range []int{-2, -3, -1} { // age and priority give different orders
			q.addWithPriority(priority, fmt.Sprint("old", i+1))
			time.Sleep(ageAfter)
		}

		q.AddWithOpts(AddOpts{}, "a", "b", "c", "d", "e", "f", "g")

		expect.Equal(t, "Len", q.Len(), 10)
		q.expectGets("a", "b", "c", "old1", "d", "e", "f", "old2", "g", "old3")
		expect.Equal(t, "Len at the end", q.Len(), 0)
	})
}

// The log names the key for which the tenant function has panicked.
func TestPanicInFairByIsLogged(t *testing.T) {
	var logged string
	logger := funcr.New(func(_, line string) { logged += line }, funcr.Options{})
	panicsForZero := func(key int) string { return fmt.Sprint(1 / key) }
	q := New("", FairBy(panicsForZero), func(o *Opts[int]) { o.Log = logger })
	defer q.ShutDown()

	q.AddWithOpts(AddOpts{}, 1, 0)

	expect.Contains(t, "log", logged, "FairBy")
	expect.Contains(t, "log", logged, `"fault"="handler_panic" "key"=0`)
}
