// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover an owner that applies several sets of children in one reconcile. A retained
// child must never be deleted. A "holder" is a Namespace or CRD, whose deletion takes its content
// with it.

// teamNamespace is the holder of the ConfigMaps childA and childB.
var teamNamespace = Want{
	Child:           desiredChild("Namespace", "", "team").Child,
	Content:         Content{Namespace: "team"},
	RetainIfHolding: func(context.Context) error { return nil },
}

// conflictBetween applies one child in the set "first", and returns the error for another in the
// set "second".
func conflictBetween(t *testing.T, inFirst, inSecond Want) error {
	ofAnotherOwner := callForSet("foreign", inSecond)
	ofAnotherOwner.Owner.UID = "other"
	calls := reconcileWith(t,
		ofAnotherOwner, callForSet("second", inSecond), callForSet("empty"), // These never conflict.
		callForSet("first", childInOtherNamespace, inFirst))
	return calls.Conflict(t.Context(), callForSet("second", inSecond), inSecond)
}

// Two sets may share a child only if both retain it, and they do not overwrite each other's fields.
func TestConflictsBetweenSets(t *testing.T) {
	retainedWith := func(manifest string) Want {
		child := retained(childA)
		if err := json.Unmarshal([]byte(manifest), &child.Fields); err != nil {
			t.Fatal(err)
		}
		return child
	}
	original := retainedWith(`{"spec":{"x":1,"list":[1]}}`)
	otherValue := retainedWith(`{"spec":{"x":2}}`)
	otherFields := retainedWith(`{"spec":{"y":2,"list":[2]}}`) // The server may merge lists.
	otherValueOnce := otherValue
	otherValueOnce.IsUnique = true

	tests := map[string]struct {
		one, other Want
		want       error
	}{
		"different children":          {one: childA, other: childB, want: nil},
		"same child":                  {one: childA, other: childA, want: ErrShared},
		"retained by only one set":    {one: childA, other: retained(childA), want: ErrShared},
		"another value":               {one: original, other: otherValue, want: ErrShared},
		"other fields and items":      {one: original, other: otherFields, want: nil},
		"another value, written once": {one: original, other: otherValueOnce, want: nil},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			errByOrder := map[string]error{
				"given order":   conflictBetween(t, test.one, test.other),
				"reverse order": conflictBetween(t, test.other, test.one),
			}

			for order, err := range errByOrder {
				expect.ErrorIs(t, order, err, test.want)
				if err != nil {
					expect.Contains(t, order, err.Error(), `also in the set "first"`)
				}
			}
		})
	}
}

// Before a set deletes a holder, it looks for retained objects in it, but only for its own kinds
// (here ConfigMaps). Another set's retained child of any other kind would be lost.
func TestHolderConflictsWithRetainedChildOfAnotherSet(t *testing.T) {
	pvc := desiredChild("PVC", "team", "data")
	pvcCRD := Want{Child: desiredChild("CRD", "", "pvcs").Child, Content: Content{Kind: pvc.Kind}}
	tests := map[string]struct {
		holder, child                   Want
		wantHolderFirst, wantChildFirst string // part of the error; empty for no error
	}{
		"child is not retained":       {holder: teamNamespace, child: pvc},
		"holder is retained too":      {holder: retained(teamNamespace), child: retained(pvc)},
		"holder's set knows the kind": {holder: teamNamespace, child: retained(childA)},
		"child is outside the holder": {holder: pvcCRD, child: retained(teamNamespace)},
		"child is lost with its CRD": {
			holder: pvcCRD, child: retained(pvc),
			wantHolderFirst: "give that CRD the rule",
			wantChildFirst:  "give that CRD the rule",
		},
		"child is lost with its Namespace": {
			holder: teamNamespace, child: retained(pvc),
			wantHolderFirst: `with Namespace team: add PVC to the Kinds of the set "first"`,
			wantChildFirst:  `PVC team/data would be deleted with this child: add PVC to the Kinds of the set "second"`,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			check := func(order string, err error, want string) {
				t.Helper()
				if want == "" {
					expect.ErrorIs(t, order, err, nil)
					return
				}
				expect.Contains(t, order, fmt.Sprint(err), want)
				expect.Equal(t, order+": is ErrShared", errors.Is(err, ErrShared), false)
			}

			check("holder first", conflictBetween(t, test.holder, test.child), test.wantHolderFirst)
			check("child first", conflictBetween(t, test.child, test.holder), test.wantChildFirst)
		})
	}
}

// A uidResponse is what a server returns when it is asked for an object's UID.
type uidResponse struct {
	uid types.UID
	err error
}

// forChild returns a Call.ReadUID that reveals the UID only if it is asked for child.
func (r uidResponse) forChild(child Want) func(context.Context, Want) (types.UID, error) {
	return func(_ context.Context, asked Want) (types.UID, error) {
		if asked.Child != child.Child {
			return "", r.err
		}
		return r.uid, r.err
	}
}

// If two sets use different clients and data is at stake, both servers are asked for the object's
// UID. A shared child conflicts only if the clusters are certainly the same. A holder conflicts
// unless they certainly differ.
func TestServersTellWhetherTwoClientsShareACluster(t *testing.T) {
	uid1, uid2, noUID := uidResponse{uid: "1"}, uidResponse{uid: "2"}, uidResponse{}
	notFound := uidResponse{err: apierrors.NewNotFound(schema.GroupResource{}, "")}
	timeout := uidResponse{err: errors.New("timeout")}
	tests := map[string]struct {
		first, second                 uidResponse
		holderConflict, childConflict bool
	}{
		"same UID":          {first: uid1, second: uid1, holderConflict: true, childConflict: true},
		"different UIDs":    {first: uid1, second: uid2, holderConflict: false},
		"no UIDs":           {first: noUID, second: noUID, holderConflict: true},
		"second is missing": {first: noUID, second: notFound, holderConflict: false},
		"first is missing":  {first: notFound, second: noUID, holderConflict: false},
		"both are missing":  {first: notFound, second: notFound, holderConflict: true},
		"second read fails": {first: uid1, second: timeout, holderConflict: true},
		"first read fails":  {first: timeout, second: uid1, holderConflict: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			conflicts := func(inFirst, inSecond Want) bool {
				first := callForSet("first", inFirst)
				first.Kinds = nil // so that it would not find retained ConfigMaps in its holder
				first.ReadUID = test.first.forChild(inFirst)
				second := callForSet("second", inSecond)
				second.Cluster = remoteCluster
				second.ReadUID = test.second.forChild(inFirst)
				return reconcileWith(t, first).Conflict(t.Context(), second, inSecond) != nil
			}

			expect.Equal(t, "unretained child conflicts", conflicts(childA, childA), false)
			expect.Equal(t, "retained child conflicts", conflicts(childA, retained(childA)), test.childConflict)
			expect.Equal(t, "holder conflicts", conflicts(teamNamespace, retained(childA)), test.holderConflict)
		})
	}
}

// A MultiRESTMapper is a slice, so comparing two with == would panic.
func TestMapperThatCannotBeComparedIsOneCluster(t *testing.T) {
	first, second := callForSet("first", childA), callForSet("second", childA)
	first.Cluster, second.Cluster = meta.MultiRESTMapper{}, meta.MultiRESTMapper{}

	err := reconcileWith(t, first).Conflict(t.Context(), second, childA)

	expect.ErrorIs(t, "Conflict", err, ErrShared)
}

// End returns the holders that need protection from garbage collection, whichever of the two calls
// ends. Holders without an owner reference, and the children of other owners, do not count.
func TestEndReturnsTheHoldersOfRetainedChildren(t *testing.T) {
	otherNamespace := teamNamespace
	otherNamespace.Key.Name, otherNamespace.Content.Namespace = "other", "other"
	unownedNamespace := teamNamespace
	unownedNamespace.RetainIfHolding = nil

	namespaces := callForSet("namespaces", otherNamespace, unownedNamespace, teamNamespace)
	content := callForSet("content", childInOtherNamespace, retained(childA))
	ofAnotherOwner := callForSet("foreign", retained(childInOtherNamespace))
	ofAnotherOwner.Owner.UID = "other"

	for _, call := range []*Call{namespaces, content} {
		holders := reconcileWith(t, ofAnotherOwner, namespaces, content).End(call)

		expect.Equal(t, "holders after the call for "+call.FieldOwner, fmt.Sprint(holders), "[Namespace team]")
	}
}
