// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"reflect"
	goruntime "runtime"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// With -race, the compiler also checks the conversions of unsafe.Pointer that these tests reach.

// A program that holds any part of the decoded object keeps getting that very object, intact.
func TestDecodedObjectLastsAsLongAsItIsHeld(t *testing.T) {
	o := compressed(sent(podKind, pod("p"), false))
	first, _, err := o.Decoded()
	expect.ErrorIs(t, "Decoded", err, nil)
	status := &first.(*corev1.Pod).Status // the only pointer from here on

	goruntime.GC()
	again, fresh, err := o.Decoded()

	expect.ErrorIs(t, "Decoded again", err, nil)
	expect.Equal(t, "decoded a second time", fresh, false)
	expect.Equal(t, "the same object", &again.(*corev1.Pod).Status == status, true)
	expect.Equal(t, "its containers", again.(*corev1.Pod).Spec.Containers, pod("p").Spec.Containers)

	goruntime.GC()
	expect.Equal(t, "the object after nothing holds it", o.AlreadyDecoded(), nil)
}

// Readers race with the collector, and must get either the whole old object or a whole new one.
func TestDecodedObjectIsIntactDuringCollections(t *testing.T) {
	o, want := compressed(sent(podKind, pod("p"), false)), pod("p").Spec
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			for range 20 {
				obj, _, err := o.Decoded()
				if err != nil || !reflect.DeepEqual(obj.(*corev1.Pod).Spec, want) {
					t.Errorf("got %+v and error %v, want the spec %+v", obj, err, want)
				}
				goruntime.GC()
			}
		})
	}
	readers.Wait()
}

// The pointer is converted back to the kind's Go type, so no other type may get in.
func TestWeakObjectRejectsAnotherType(t *testing.T) {
	defer func() { expect.Equal(t, "set has panicked", recover() != nil, true) }()
	new(weakObject).set(podKind, &corev1.ConfigMap{})
}
