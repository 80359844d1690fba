// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A Call stands for one call of keep's Apply. It lists the children that a set should have, and
// prunes the rest. These tests cover several calls for the same set within one reconcile.

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var (
	// A call identifies its cluster by the RESTMapper.
	localCluster  = meta.NewDefaultRESTMapper(nil)
	remoteCluster = meta.NewDefaultRESTMapper(nil)

	childA                = desiredChild("ConfigMap", "team", "a")
	childB                = desiredChild("ConfigMap", "team", "b")
	childInOtherNamespace = desiredChild("ConfigMap", "other", "c")
)

func desiredChild(kind, namespace, name string) Want {
	key := types.NamespacedName{Namespace: namespace, Name: name}
	return Want{Child: Child{Kind: schema.GroupKind{Kind: kind}, Key: key}}
}

// retained returns a copy of child that must never be deleted.
func retained(child Want) Want {
	child.Retained = true
	return child
}

// callForSet returns a call in the local cluster that prunes all ConfigMaps except children.
func callForSet(set string, children ...Want) *Call {
	call := &Call{
		Cluster: localCluster, FieldOwner: set, Kinds: []schema.GroupKind{{Kind: "ConfigMap"}},
		Wants: children, Wanted: map[Child]bool{},
	}
	for _, child := range children {
		call.Wanted[child.Child] = true
	}
	return call
}

// reconcileWith returns the record of a reconcile in which the given calls have begun.
func reconcileWith(t *testing.T, earlier ...*Call) *Calls {
	t.Helper()
	calls := &Calls{}
	for _, call := range earlier {
		if disputed, rejected := calls.Begin(call); rejected {
			t.Fatalf("an earlier call is rejected for %s", disputed)
		}
	}
	return calls
}

// Ensure adds a record of calls to a context only if it has none yet.
func TestOneReconcileHasOneRecord(t *testing.T) {
	reconcileCtx := Ensure(t.Context())
	record := From(reconcileCtx)

	if From(Ensure(reconcileCtx)) != record {
		t.Error("Ensure replaced the record of a reconcile that already had one")
	}
	if From(Ensure(t.Context())) == record {
		t.Error("two reconciles share a record")
	}
}

// If one call wants a child and another prunes it, the child would be deleted in each reconcile.
// The later call is rejected if that would destroy something that cannot be created again.
func TestCallThatWouldDeleteDataIsRejected(t *testing.T) {
	withData := Want{Child: childB.Child, HasData: true}
	tests := map[string]struct {
		child         Want
		changePruning func(*Call) // optional

		// Whether each of the two calls is rejected when it comes second.
		rejectsPruning, rejectsWanting bool
	}{
		"child has data": {child: withData, rejectsPruning: true, rejectsWanting: true},
		"child is unique": {
			child:          Want{Child: childB.Child, IsUnique: true},
			rejectsPruning: true, rejectsWanting: true,
		},
		"possibly another cluster": {
			child: withData, changePruning: func(c *Call) { c.Cluster = remoteCluster },
			rejectsPruning: true, rejectsWanting: false,
		},

		// In the remaining cases no data is at risk, and neither call is rejected.
		"no data":       {child: childB},
		"retained":      {child: retained(withData)},
		"another set":   {child: withData, changePruning: func(c *Call) { c.FieldOwner = "other" }},
		"another owner": {child: withData, changePruning: func(c *Call) { c.Owner.Key.Name = "other" }},
		"another UID":   {child: withData, changePruning: func(c *Call) { c.Owner.UID = "other" }},
		"other kinds":   {child: withData, changePruning: func(c *Call) { c.Kinds = nil }},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			harmless := &Call{FieldOwner: "set"} // Begin must look beyond the first earlier call.
			wanting := callForSet("set", childA, test.child)
			pruning := callForSet("set")
			if test.changePruning != nil {
				test.changePruning(pruning)
			}

			disputed, rejected := reconcileWith(t, harmless, wanting).Begin(pruning)
			expect.Equal(t, "the call that prunes the child is rejected", rejected, test.rejectsPruning)
			expect.Equal(t, "the child is named as disputed", disputed == childB.Child, test.rejectsPruning)

			_, rejected = reconcileWith(t, harmless, pruning).Begin(wanting)
			expect.Equal(t, "the call that wants the child is rejected", rejected, test.rejectsWanting)
		})
	}
}

// A step is a call, and what it does if it is accepted.
type step struct {
	wants            []Want
	creates, deletes []Child
}

var (
	wantsA    = step{wants: []Want{childA}}
	wantsB    = step{wants: []Want{childB}}
	wantsBoth = step{wants: []Want{childA, childB}}
	createsA  = step{wants: []Want{childA}, creates: []Child{childA.Child}}
	deletesA  = step{deletes: []Child{childInOtherNamespace.Child, childA.Child}}
)

const (
	never                        = 0
	noPause                      = 0
	oldGeneration, newGeneration = 1, 2 // of the owner
)

// firstRejectedReconcile repeats steps in up to ten reconciles, each after a pause. It returns the
// number of the first in which a call is rejected, counting from 1, or never.
func firstRejectedReconcile(memory *Memory, generation int64, pause time.Duration, steps ...step) int {
	for number := 1; number <= 10; number++ {
		time.Sleep(pause)
		calls := &Calls{Memory: memory}
		for _, step := range steps {
			call := callForSet("set", step.wants...)
			call.Owner.Generation = generation
			if _, rejected := calls.Begin(call); rejected {
				return number
			}
			calls.End(call, Effects{Created: step.creates, Deleted: slices.Clone(step.deletes)})
		}
	}
	return never
}

// Calls may undo each other, for example to replace a child. They are rejected once that has
// happened three times, at most a minute apart.
func TestThreeUndoneDeletionsAreALoop(t *testing.T) {
	tests := map[string]struct {
		steps          []step
		pause          time.Duration
		wantRejectedAt int
	}{
		"created, then deleted": {steps: []step{createsA, deletesA}, pause: 59 * time.Second, wantRejectedAt: 4},
		"over a minute apart":   {steps: []step{createsA, deletesA}, pause: 61 * time.Second, wantRejectedAt: never},
		"deleted, then wanted":  {steps: []step{deletesA, wantsA}, wantRejectedAt: 4},
		"never created again":   {steps: []step{wantsA, deletesA}, wantRejectedAt: never},
		"applied in stages":     {steps: []step{createsA, wantsBoth}, wantRejectedAt: never},

		// The second call brings the count to three, so the third is rejected in the same reconcile.
		"wanted by two calls": {steps: []step{deletesA, wantsA, wantsA}, wantRejectedAt: 3},

		// This can never converge, so it is rejected without counting.
		"each prunes the other's child": {steps: []step{createsA, wantsB}, wantRejectedAt: 1},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				got := firstRejectedReconcile(&Memory{}, oldGeneration, test.pause, test.steps...)
				expect.Equal(t, "first rejected reconcile", got, test.wantRejectedAt)
			})
		})
	}
}

// A loop is remembered for longer than the longest backoff, so that retries are rejected too. A new
// generation of the owner gets a fresh start only if the loop may have been a replacement.
func TestLoopIsRememberedForAnHour(t *testing.T) {
	tests := map[string]struct {
		loop                []step
		wantInNewGeneration int
	}{
		"a child is replaced":           {loop: []step{createsA, deletesA}, wantInNewGeneration: never},
		"each prunes the other's child": {loop: []step{createsA, wantsB}, wantInNewGeneration: 1},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				memory := &Memory{}
				firstRejectedReconcile(memory, oldGeneration, noPause, test.loop...)

				// wantsA and wantsB have no effects, so only a remembered loop gets them rejected.
				got := firstRejectedReconcile(memory, newGeneration, noPause, wantsA, wantsB)
				expect.Equal(t, "first rejection in a new generation", got, test.wantInNewGeneration)

				for range 2 { // Each rejection renews the hour.
					got = firstRejectedReconcile(memory, oldGeneration, 59*time.Minute, wantsA, wantsB)
					expect.Equal(t, "first rejection after 59 minutes", got, 1)
				}

				got = firstRejectedReconcile(memory, oldGeneration, 61*time.Minute, wantsA, wantsB)
				expect.Equal(t, "first rejection after 61 minutes", got, never)
			})
		})
	}
}
