// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"testing"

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
// So the later call is rejected.
func TestDisputedChildRejectsTheLaterCall(t *testing.T) {
	secondClient := func(c *Call) { c.Cluster = remoteCluster }
	secondCluster := func(c *Call) { c.Cluster, c.Client = remoteCluster, configuredClient{} }
	tests := map[string]struct {
		child         Want
		changePruning func(*Call) // optional

		// Whether each of the two calls is rejected when it comes second.
		rejectsPruning, rejectsWanting bool
	}{
		"one client":              {child: childB, rejectsPruning: true, rejectsWanting: true},
		"a second client":         {child: childB, changePruning: secondClient, rejectsPruning: true, rejectsWanting: true},
		"likely a second cluster": {child: childB, changePruning: secondCluster, rejectsPruning: true},
		"likely a second cluster, but the child is unique": {
			child:         Want{Child: childB.Child, IsUnique: true},
			changePruning: secondCluster, rejectsPruning: true, rejectsWanting: true,
		},

		// In the remaining cases nothing is disputed, and neither call is rejected.
		"retained":      {child: retained(childB)},
		"another set":   {child: childB, changePruning: func(c *Call) { c.FieldOwner = "other" }},
		"another owner": {child: childB, changePruning: func(c *Call) { c.Owner.Key.Name = "other" }},
		"another UID":   {child: childB, changePruning: func(c *Call) { c.Owner.UID = "other" }},
		"other kinds":   {child: childB, changePruning: func(c *Call) { c.Kinds = nil }},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			harmless := &Call{FieldOwner: "other set"} // Begin must look beyond the first earlier call.
			wanting := callForSet("set", childA, test.child)
			wanting.Client = configuredClient{}
			pruning := callForSet("set", childA)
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
