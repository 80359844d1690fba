// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package finalizers

import (
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestOwn(t *testing.T) {
	for own, want := range map[Own]Action{
		{}:                                   Add,
		{HasFinalizer: true}:                 Keep,
		{Deleting: true}:                     Stop,
		{Deleting: true, HasFinalizer: true}: CleanUp,
	} {
		if got := own.OnReconcile(); got != want {
			t.Errorf("%+v: got %d, want %d", own, got, want)
		}
	}
}

// byUse has the actions for Unknown, UsesThis and UsesOther.
type byUse [3]Action

func TestUsed(t *testing.T) {
	for used, row := range map[Used]byUse{
		{}:                                 {Wait, Wait, Wait},
		{Exists: true}:                     {Move, Move, Move},
		{Exists: true, HasFinalizer: true}: {Keep, Keep, Move},
		{Exists: true, Deleting: true}:     {Wait, Wait, Wait},
		{Exists: true, Deleting: true, HasFinalizer: true}: {Keep, Keep, Keep},
	} {
		for use, want := range row {
			used.Earlier = Use(use)
			if got := used.OnReconcile(); got != want {
				t.Errorf("%+v: got %d, want %d", used, got, want)
			}
		}
	}
}

func TestDeleted(t *testing.T) {
	for userExists, row := range map[bool]byUse{false: {Remove, Remove, Remove}, true: {Keep, Keep, Remove}} {
		for use, want := range row {
			deleted := Deleted{UserExists: userExists, Use: Use(use)}
			if got := deleted.OnRelease(); got != want {
				t.Errorf("%+v: got %d, want %d", deleted, got, want)
			}
		}
	}
}

func TestMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, h := NewMemory(), Hold{User: "1"}
		objects := [3]*metav1.ObjectMeta{{Namespace: "x", Name: "a"}, {Namespace: "x", Name: "b"}, {Namespace: "y", Name: "a"}}
		want := func(when string, generation int64, want [3]Use) {
			t.Helper()
			for i, obj := range objects {
				if got := m.Current(h, generation, obj); got != want[i] {
					t.Errorf("%s: got %d for %s/%s, want %d", when, got, obj.Namespace, obj.Name, want[i])
				}
			}
		}
		want("after a restart", 0, [3]Use{})
		m.Note(h, 1, objects[0])
		want("while another call may follow", 1, [3]Use{})
		time.Sleep(settleTime)
		m.Note(h, 1, objects[0])
		want("with one call", 1, [3]Use{UsesThis, UsesOther, UsesOther})
		want("before a new spec is reconciled", 2, [3]Use{})
		m.Note(h, 1, objects[2])
		time.Sleep(settleTime)
		want("with calls for two namespaces", 1, [3]Use{UsesThis, UsesOther, UsesThis})
		m.Note(h, 2, objects[1])
		time.Sleep(settleTime)
		want("with a new spec", 2, [3]Use{UsesOther, UsesThis, UsesOther})
		m.Note(h, 3, objects[1])
		time.Sleep(settleTime)
		want("with a new spec that names the same object", 3, [3]Use{UsesOther, UsesThis, UsesOther})
		m.Forget(h)
		want("after the clean-up", 3, [3]Use{})
	})
}
