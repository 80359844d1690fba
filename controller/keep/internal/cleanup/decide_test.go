// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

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
		object reconciledState
		want   action
	}{
		"new":                           {object: reconciledState{}, want: actionAdd},
		"has the finalizer":             {object: reconciledState{hasFinalizer: true}, want: actionKeep},
		"deleted without the finalizer": {object: reconciledState{isTerminating: true}, want: actionStop},
		"deleted with the finalizer":    {object: reconciledState{isTerminating: true, hasFinalizer: true}, want: actionCleanUp},
	}
	for name, tc := range tests {
		expect.Equal(t, name, tc.object.nextAction(), tc.want)
	}
}

// actionByUse has the expected action, depending on which object the user is known to have used.
type actionByUse map[usage]action

func always(want action) actionByUse {
	return actionByUse{usageUnknown: want, usesThis: want, usesOther: want}
}

// The user's finalizer moves to the object that is used now, unless that is missing or deleted.
func TestUsed(t *testing.T) {
	tests := map[string]struct {
		object usedState
		want   actionByUse
	}{
		"missing":             {object: usedState{}, want: always(actionWait)},
		"lacks the finalizer": {object: usedState{exists: true}, want: always(actionMove)},
		"has the finalizer, perhaps because it is a copy": {
			object: usedState{exists: true, hasUsedByFinalizer: true},
			want:   actionByUse{usageUnknown: actionKeep, usesThis: actionKeep, usesOther: actionMove},
		},
		"deleted without the finalizer": {object: usedState{exists: true, isTerminating: true}, want: always(actionWait)},
		"deleted with the finalizer": {
			object: usedState{exists: true, isTerminating: true, hasUsedByFinalizer: true},
			want:   always(actionKeep),
		},
	}
	for name, tc := range tests {
		for use, want := range tc.want {
			tc.object.lastReference = use
			expect.Equal(t, fmt.Sprintf("%s: %+v", name, tc.object), tc.object.nextAction(), want)
		}
	}
}

// A deleted object loses the finalizer only if its user is gone or is known to use another object.
func TestDeleted(t *testing.T) {
	tests := []struct {
		userExists bool
		want       actionByUse
	}{
		{userExists: false, want: always(actionRemove)},
		{userExists: true, want: actionByUse{usageUnknown: actionKeep, usesThis: actionKeep, usesOther: actionRemove}},
	}
	for _, tc := range tests {
		for use, want := range tc.want {
			object := abandonedState{userExists: tc.userExists, usage: use}
			expect.Equal(t, fmt.Sprintf("action for %+v", object), object.nextAction(), want)
		}
	}
}

// The process knows which object a generation of the user uses in each namespace. It answers only when
// that has not changed for settleTime, because the same reconcile may still note more objects.
func TestMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const generation1, generation2, generation3 = 1, 2, 3
		memory, id := newReferences(), dependencyID{user: "1"}
		first := &metav1.ObjectMeta{Namespace: "x", Name: "a"}
		second := &metav1.ObjectMeta{Namespace: "x", Name: "b"}
		elsewhere := &metav1.ObjectMeta{Namespace: "y", Name: "a"}

		type uses struct{ first, second, elsewhere usage }
		usesOf := func(generation int64) uses {
			return uses{
				first:     memory.current(id, generation, first),
				second:    memory.current(id, generation, second),
				elsewhere: memory.current(id, generation, elsewhere),
			}
		}
		unknown := uses{first: usageUnknown, second: usageUnknown, elsewhere: usageUnknown}
		expect.Equal(t, "empty memory", usesOf(0), unknown)

		memory.note(id, generation1, first)
		expect.Equal(t, "before settleTime", usesOf(generation1), unknown)

		time.Sleep(settleTime)
		memory.note(id, generation1, first) // a repetition does not restart the wait
		onlyFirst := uses{first: usesThis, second: usesOther, elsewhere: usesOther}
		expect.Equal(t, "after settleTime", usesOf(generation1), onlyFirst)
		expect.Equal(t, "generation that is not reconciled yet", usesOf(generation2), unknown)

		memory.note(id, generation1, elsewhere)
		time.Sleep(settleTime)
		onePerNamespace := uses{first: usesThis, second: usesOther, elsewhere: usesThis}
		expect.Equal(t, "two namespaces", usesOf(generation1), onePerNamespace)

		memory.note(id, generation2, second)
		time.Sleep(settleTime)
		onlySecond := uses{first: usesOther, second: usesThis, elsewhere: usesOther}
		expect.Equal(t, "new generation with another object", usesOf(generation2), onlySecond)

		memory.note(id, generation3, second)
		time.Sleep(settleTime)
		expect.Equal(t, "new generation with the same object", usesOf(generation3), onlySecond)

		memory.forget(id)
		expect.Equal(t, "after forget", usesOf(generation3), unknown)
	})
}

// A clean-up runs only with all its objects, and is skipped only if it has nothing to delete.
func TestEnding(t *testing.T) {
	for ending, want := range map[cleanupState]action{
		{usedExists: true}:                 actionCleanUp,
		{usedExists: true, isNeeded: true}: actionCleanUp,
		{isNeeded: true}:                   actionWait,
		{usedExists: true, isEarlierMissing: true, isNeeded: true}: actionWait,
		{}: actionSkip,
		{usedExists: true, isEarlierMissing: true}: actionSkip,
	} {
		expect.Equal(t, fmt.Sprintf("action for %+v", ending), ending.nextAction(), want)

		ending.hasSucceeded = true
		expect.Equal(t, fmt.Sprintf("action for %+v", ending), ending.nextAction(), actionRemove)
	}
}
