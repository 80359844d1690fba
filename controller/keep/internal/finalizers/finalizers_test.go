// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package finalizers

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A reconciled object has its own finalizer. As a "user" (say, a Database), it can also put one on
// an object that it uses (say, a Secret), so that this object stays until the clean-up is done.

// An object gets its own finalizer while it is alive, and is cleaned up only if it has it.
func TestOwn(t *testing.T) {
	tests := map[string]struct {
		object Own
		want   Action
	}{
		"new":                           {object: Own{}, want: Add},
		"has the finalizer":             {object: Own{HasFinalizer: true}, want: Keep},
		"deleted without the finalizer": {object: Own{Deleting: true}, want: Stop},
		"deleted with the finalizer":    {object: Own{Deleting: true, HasFinalizer: true}, want: CleanUp},
	}
	for name, tc := range tests {
		expect.Equal(t, name, tc.object.OnReconcile(), tc.want)
	}
}

// actionByUse has the expected action, depending on which object the user is known to have used.
type actionByUse map[Use]Action

func always(action Action) actionByUse {
	return actionByUse{Unknown: action, UsesThis: action, UsesOther: action}
}

// The user's finalizer moves to the object that is used now, unless that is missing or deleted.
func TestUsed(t *testing.T) {
	tests := map[string]struct {
		object Used
		want   actionByUse
	}{
		"missing":             {object: Used{}, want: always(Wait)},
		"lacks the finalizer": {object: Used{Exists: true}, want: always(Move)},
		"has the finalizer, perhaps because it is a copy": {
			object: Used{Exists: true, HasFinalizer: true},
			want:   actionByUse{Unknown: Keep, UsesThis: Keep, UsesOther: Move},
		},
		"deleted without the finalizer": {object: Used{Exists: true, Deleting: true}, want: always(Wait)},
		"deleted with the finalizer": {
			object: Used{Exists: true, Deleting: true, HasFinalizer: true},
			want:   always(Keep),
		},
	}
	for name, tc := range tests {
		for use, want := range tc.want {
			tc.object.Earlier = use
			expect.Equal(t, fmt.Sprintf("%s: %+v", name, tc.object), tc.object.OnReconcile(), want)
		}
	}
}

// A deleted object loses the finalizer only if its user is gone or is known to use another object.
func TestDeleted(t *testing.T) {
	tests := []struct {
		userExists bool
		want       actionByUse
	}{
		{userExists: false, want: always(Remove)},
		{userExists: true, want: actionByUse{Unknown: Keep, UsesThis: Keep, UsesOther: Remove}},
	}
	for _, tc := range tests {
		for use, want := range tc.want {
			object := Deleted{UserExists: tc.userExists, Use: use}
			expect.Equal(t, fmt.Sprintf("action for %+v", object), object.OnRelease(), want)
		}
	}
}

// Memory knows which object a generation of the user uses in each namespace. It answers only when
// that has not changed for settleTime, because the same reconcile may still note more objects.
func TestMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const generation1, generation2, generation3 = 1, 2, 3
		memory, hold := NewMemory(), Hold{User: "1"}
		first := &metav1.ObjectMeta{Namespace: "x", Name: "a"}
		second := &metav1.ObjectMeta{Namespace: "x", Name: "b"}
		elsewhere := &metav1.ObjectMeta{Namespace: "y", Name: "a"}

		type uses struct{ first, second, elsewhere Use }
		usesOf := func(generation int64) uses {
			return uses{
				first:     memory.Current(hold, generation, first),
				second:    memory.Current(hold, generation, second),
				elsewhere: memory.Current(hold, generation, elsewhere),
			}
		}
		unknown := uses{first: Unknown, second: Unknown, elsewhere: Unknown}
		expect.Equal(t, "empty memory", usesOf(0), unknown)

		memory.Note(hold, generation1, first)
		expect.Equal(t, "before settleTime", usesOf(generation1), unknown)

		time.Sleep(settleTime)
		memory.Note(hold, generation1, first) // a repetition does not restart the wait
		onlyFirst := uses{first: UsesThis, second: UsesOther, elsewhere: UsesOther}
		expect.Equal(t, "after settleTime", usesOf(generation1), onlyFirst)
		expect.Equal(t, "generation that is not reconciled yet", usesOf(generation2), unknown)

		memory.Note(hold, generation1, elsewhere)
		time.Sleep(settleTime)
		onePerNamespace := uses{first: UsesThis, second: UsesOther, elsewhere: UsesThis}
		expect.Equal(t, "two namespaces", usesOf(generation1), onePerNamespace)

		memory.Note(hold, generation2, second)
		time.Sleep(settleTime)
		onlySecond := uses{first: UsesOther, second: UsesThis, elsewhere: UsesOther}
		expect.Equal(t, "new generation with another object", usesOf(generation2), onlySecond)

		memory.Note(hold, generation3, second)
		time.Sleep(settleTime)
		expect.Equal(t, "new generation with the same object", usesOf(generation3), onlySecond)

		memory.Forget(hold)
		expect.Equal(t, "after Forget", usesOf(generation3), unknown)
	})
}

// A clean-up runs only with all its objects, and is skipped only if it has nothing to delete.
func TestEnding(t *testing.T) {
	for ending, want := range map[Ending]Action{
		{Exists: true}:               CleanUp,
		{Exists: true, Needed: true}: CleanUp,
		{Needed: true}:               Wait,
		{Exists: true, EarlierLacks: true, Needed: true}: Wait,
		{}:                                 Skip,
		{Exists: true, EarlierLacks: true}: Skip,
	} {
		expect.Equal(t, fmt.Sprintf("action for %+v", ending), ending.OnFinish(), want)

		ending.CleanedUp = true
		expect.Equal(t, fmt.Sprintf("action for %+v", ending), ending.OnFinish(), Remove)
	}
}
