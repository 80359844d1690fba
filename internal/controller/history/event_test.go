// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
)

// Only a channel may send an incomplete object. In an informer's event it is a bug, which must
// reach the controller's log.
func TestPanicOfACachedObjectIsNotHidden(t *testing.T) {
	incomplete := &struct{ client.Object }{}
	defer func() {
		if recover() == nil {
			t.Error("Change returned, want the panic of the object")
		}
	}()

	NewEvent(priorityqueue.Created, nil, incomplete).Change()
}

// stubWithoutOwners has a kind, a key, a UID and a version, but cannot name its owners.
type stubWithoutOwners struct{ metav1.PartialObjectMetadata }

func (*stubWithoutOwners) GetOwnerReferences() []metav1.OwnerReference { panic("not implemented") }

// Examining a channel's event for a loop must not panic, because its key would not be queued.
func TestChannelsObjectNeedNotNameItsOwners(t *testing.T) {
	child := &metav1.PartialObjectMetadata{}
	child.OwnerReferences = []metav1.OwnerReference{{Name: "owner"}}
	cases := map[string]struct {
		obj       client.Object
		wantOwned bool
	}{
		"child": {obj: child, wantOwned: true},
		"stub":  {obj: &stubWithoutOwners{}, wantOwned: false},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			event := NewEvent(priorityqueue.Generic, nil, tc.obj)
			if event.Change() == nil {
				t.Fatal("Change = nil, want a change")
			}

			if got := event.sighting().owned; got != tc.wantOwned {
				t.Errorf("owned = %t, want %t", got, tc.wantOwned)
			}
		})
	}
}
