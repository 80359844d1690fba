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
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var (
	configMap, namespace = schema.GroupKind{Kind: "ConfigMap"}, schema.GroupKind{Kind: "Namespace"}
	local, remote        = meta.NewDefaultRESTMapper(nil), meta.NewDefaultRESTMapper(nil)

	a, b, other = wantOf(configMap, "team", "a"), wantOf(configMap, "team", "b"), wantOf(configMap, "other", "c")
)

func wantOf(kind schema.GroupKind, namespace, name string) Want {
	return Want{Child: Child{Kind: kind, Key: types.NamespacedName{Namespace: namespace, Name: name}}}
}

func retained(w Want) Want {
	w.Retained = true
	return w
}

// callOf returns a call for a set of ConfigMaps in the local cluster.
func callOf(set string, wants ...Want) *Call {
	call := &Call{Cluster: local, FieldOwner: set, Kinds: []schema.GroupKind{configMap}, Wants: wants, Wanted: map[Child]bool{}}
	for _, want := range wants {
		call.Wanted[want.Child] = true
	}
	return call
}

// after returns a reconcile in which some calls have begun.
func after(t *testing.T, earlier ...*Call) *Calls {
	t.Helper()
	calls := &Calls{}
	for _, call := range earlier {
		disputed, rejected := calls.Begin(call)
		if rejected {
			t.Fatalf("an earlier call is rejected for %s", disputed)
		}
	}
	return calls
}

func TestOneReconcileHasOneRecord(t *testing.T) {
	ctx := Ensure(t.Context())
	if From(Ensure(ctx)) != From(ctx) || From(Ensure(t.Context())) == From(ctx) {
		t.Error("want the same calls inside a reconcile, and others outside of it")
	}
}

func TestCallThatWouldDeleteDataIsRejected(t *testing.T) {
	data, unique, same := Want{Child: b.Child, HasData: true}, Want{Child: b.Child, IsUnique: true}, func(*Call) {}
	for name, test := range map[string]struct {
		want           Want
		change         func(without *Call)
		deleted, added bool // whether the second call is rejected if it lacks the child, and if the first one does
	}{
		"no data":         {b, same, false, false},
		"data":            {data, same, true, true},
		"unique":          {unique, same, true, true},
		"retained":        {retained(data), same, false, false},
		"another cluster": {data, func(c *Call) { c.Cluster = remote }, true, false},
		"another set":     {data, func(c *Call) { c.FieldOwner = "other" }, false, false},
		"another owner":   {data, func(c *Call) { c.Owner.Key.Name = "other" }, false, false},
		"another UID":     {data, func(c *Call) { c.Owner.UID = "other" }, false, false},
		"other kinds":     {data, func(c *Call) { c.Kinds = nil }, false, false},
	} {
		unrelated, with, without := &Call{FieldOwner: "set"}, callOf("set", a, test.want), callOf("set")
		test.change(without)
		disputed, deleted := after(t, unrelated, with).Begin(without)
		_, added := after(t, unrelated, without).Begin(with)
		if deleted != test.deleted || added != test.added || (disputed == b.Child) != deleted {
			t.Errorf("%s: got %t for %s, and %t", name, deleted, disputed, added)
		}
	}
}

// step is a call, and what it does if it is accepted.
type step struct {
	wants []Want
	Effects
}

// firstRejected runs up to ten reconciles, and returns the number of the first that has a rejected call, or 0.
func firstRejected(loops *Loops, generation int64, pause time.Duration, steps ...step) int {
	for i := range 10 {
		time.Sleep(pause)
		calls := &Calls{Loops: loops}
		for _, step := range steps {
			call := callOf("set", step.wants...)
			call.Owner.Generation = generation
			_, rejected := calls.Begin(call)
			if rejected {
				return i + 1
			}
			calls.End(call, Effects{Created: step.Created, Deleted: slices.Clone(step.Deleted)})
		}
	}
	return 0
}

var (
	wantsA, wantsB = step{wants: []Want{a}}, step{wants: []Want{b}}
	createsA       = step{[]Want{a}, Effects{Created: []Child{a.Child}}}
	deletesA       = step{nil, Effects{Deleted: []Child{other.Child, a.Child}}}
)

func TestThreeUndoneDeletionsAreALoop(t *testing.T) {
	for name, test := range map[string]struct {
		steps []step
		pause time.Duration
		want  int
	}{
		"created, then deleted":  {[]step{createsA, deletesA}, 59 * time.Second, 4},
		"deleted, then wanted":   {[]step{deletesA, wantsA}, 0, 4},
		"wanted by two calls":    {[]step{deletesA, wantsA, wantsA}, 0, 3},
		"over a minute apart":    {[]step{createsA, deletesA}, 61 * time.Second, 0},
		"deleted, but not again": {[]step{wantsA, deletesA}, 0, 0},
		"stages":                 {[]step{createsA, {wants: []Want{a, b}}}, 0, 0},
		"children of their own":  {[]step{createsA, wantsB}, 0, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			got := firstRejected(&Loops{}, 1, test.pause, test.steps...)
			if got != test.want {
				t.Errorf("%s: got reconcile %d, want %d", name, got, test.want)
			}
		})
	}
}

func TestLoopIsRememberedForAnHour(t *testing.T) {
	for name, test := range map[string]struct {
		second  step
		newSpec int
	}{"a replacement by hand": {deletesA, 0}, "children of their own": {wantsB, 1}} {
		synctest.Test(t, func(t *testing.T) {
			loops := &Loops{}
			firstRejected(loops, 1, 0, createsA, test.second)
			got := []int{firstRejected(loops, 2, 0, wantsA, wantsB)}
			for _, minutes := range []time.Duration{59, 59, 61} {
				got = append(got, firstRejected(loops, 1, minutes*time.Minute, wantsA, wantsB))
			}
			if want := []int{test.newSpec, 1, 1, 0}; !slices.Equal(got, want) {
				t.Errorf("%s: got %v, want %v", name, got, want)
			}
		})
	}
}
