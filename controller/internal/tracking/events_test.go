// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/internal/ownstatus"
	"github.com/wherry-dev/wherry/controller/predicate"
)

// These tests send events to a Tracker on a stub cache. A queued key is written with its delay, as
// in "a in 0s".

func unstructuredSecret(version, name string) client.Object {
	secret := &unstructured.Unstructured{}
	secret.SetGroupVersionKind(schema.GroupVersionKind{Version: version, Kind: "Secret"})
	secret.SetNamespace("ns")
	secret.SetName(name)
	return secret
}

// rejectName returns a filter for unstructured v1 Secrets that drops the events of one of them.
func rejectName(name string) Filter {
	return Filter{
		Object:    unstructuredSecret("v1", ""),
		Predicate: predicate.NewPredicateFuncs(func(obj client.Object) bool { return obj.GetName() != name }),
	}
}

// An event must pass all filters that were given for its Go type and API version, and no others.
func TestEveryFilterGetsEachEventOfItsVersion(t *testing.T) {
	declared := Declared{Filters: []Filter{rejectName("first"), rejectName("second")}}
	tests := map[string]struct {
		secret client.Object
		want   string
	}{
		"first filter rejects":  {secret: unstructuredSecret("v1", "first"), want: nothingQueued},
		"second filter rejects": {secret: unstructuredSecret("v1", "second"), want: nothingQueued},
		"both filters accept":   {secret: unstructuredSecret("v1", "third"), want: "a in 0s"},
		"another API version":   {secret: unstructuredSecret("v2", "first"), want: "a in 0s"},
		"another Go type":       {secret: object("Secret", "first"), want: "a in 0s"},
	}
	withTracker(t, declared, func(f *trackerFixture) {
		f.reconcileWithReads("a", listOf("Secret"))
		events := f.eventHandler("Secret")

		for name, test := range tests {
			events.OnAdd(test.secret, false)
			f.wantQueued("after a creation: "+name, test.want)

			events.OnUpdate(test.secret, test.secret)
			f.wantQueued("after an update: "+name, test.want)

			events.OnDelete(test.secret)
			f.wantQueued("after a deletion: "+name, test.want)
		}
	})
}

// If the controller changes only the messages in the status of one of its Pods, the keys that read
// that Pod are queued late. Otherwise two failing Pods that read each other would never back off.
func TestReadersHearOfOwnMessagesAfterAMinute(t *testing.T) {
	tests := map[string]struct{ kind, phaseAfter, want string }{
		"only messages change": {kind: "Pod", phaseAfter: "old", want: "a in 1m0s, b in 1m0s"},
		"the phase changes":    {kind: "Pod", phaseAfter: "new", want: "a in 0s, b in 0s"},
		"not the kind of For":  {kind: "Secret", phaseAfter: "old", want: "a in 0s, b in 0s"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			ownWrites := ownstatus.New()
			declared := forPods()
			declared.OwnStatus = ownWrites
			withTracker(t, declared, func(f *trackerFixture) {
				f.reconcileWithReads("a", listOf(test.kind))
				f.reconcileWithReads("b", listOf(test.kind))

				// Announce a status write as keep.Status does, which leaves out the messages.
				before, written := object(test.kind, "c"), object(test.kind, "c")
				endBatch := ownWrites.BeginBatch()
				endWrite := ownWrites.Begin(written)
				written.ResourceVersion = "2"
				endWrite()
				ownWrites.AddToBatch(map[string]any{"phase": "old"}, map[string]any{"phase": test.phaseAfter})

				f.eventHandler(test.kind).OnUpdate(before, written)
				endBatch()

				f.wantQueued("after the write", test.want)
			})
		})
	}
}
