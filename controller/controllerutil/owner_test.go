// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// In these tests, pod(refs...) returns the Pod a/p with the given owner references.

package controllerutil

import (
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A reference with another group, kind or name belongs to another owner. If that owner controls the
// Pod, ours can be added and removed beside it, but can neither replace nor remove it.
func TestOwnersDifferByGroupKindAndName(t *testing.T) {
	scheme := newScheme(t)
	owner := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node"}}
	otherControllers := map[string]metav1.OwnerReference{
		"other group":          {APIVersion: "example.com/v1", Kind: "Node", Name: "node"},
		"malformed apiVersion": {APIVersion: "not/a/version", Kind: "Node", Name: "node"},
		"other kind":           {APIVersion: "v1", Kind: "Namespace", Name: "node"},
		"other name":           {APIVersion: "v1", Kind: "Node", Name: "other"},
	}
	for name, other := range otherControllers {
		t.Run(name, func(t *testing.T) {
			other.Controller = new(true)
			child := pod(other)

			err := SetOwnerReference(owner, child, scheme)
			expect.ErrorIs(t, "SetOwnerReference", err, nil)

			err = SetControllerReference(owner, child, scheme)
			wantErr := fmt.Sprintf("Object a/p is already owned by another %s controller %s", other.Kind, other.Name)
			expect.Equal(t, "error of SetControllerReference", fmt.Sprint(err), wantErr)

			if err := RemoveControllerReference(owner, child, scheme); err == nil {
				t.Error("RemoveControllerReference succeeded, want an error for another controller")
			}

			err = RemoveOwnerReference(owner, child, scheme)
			expect.ErrorIs(t, "RemoveOwnerReference", err, nil)
			expect.Equal(t, "the Pod after all four calls", child, pod(other))
		})
	}
}

// Every option is applied, even one that overrides a default. An existing reference to the owner is
// replaced in a copy of the slice, because other objects may share the original.
func TestEachOptionChangesTheReference(t *testing.T) {
	scheme := newScheme(t)
	owner := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "web", UID: "uid"}}
	oldRef := metav1.OwnerReference{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web"}
	sharedRefs := []metav1.OwnerReference{oldRef}
	owned, controlled := pod(sharedRefs...), pod(sharedRefs...)
	blockDeletion := WithBlockOwnerDeletion(true)
	clearController := func(ref *metav1.OwnerReference) { ref.Controller = nil }

	// In each call, it is the second option that differs from the default.
	must(t, SetOwnerReference(owner, owned, scheme, clearController, blockDeletion))
	must(t, SetControllerReference(owner, controlled, scheme, blockDeletion, clearController))

	wantRef := oldRef
	wantRef.UID = "uid"
	wantRef.BlockOwnerDeletion = new(true)
	for call, got := range map[string]*corev1.Pod{"SetOwnerReference": owned, "SetControllerReference": controlled} {
		expect.Equal(t, "the Pod after "+call, got, pod(wantRef))
		expect.Equal(t, "HasControllerReference after "+call, HasControllerReference(got), false)
	}
	expect.Equal(t, "the reference in the shared slice", sharedRefs[0], oldRef)
}

// Programs written for controller-runtime match these messages, so they must not change.
func TestErrorsAboutTheScopeAreThoseOfControllerRuntime(t *testing.T) {
	owner := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "b", Name: "web", UID: "uid"}}
	cases := map[string]struct {
		child   metav1.Object
		wantErr string
	}{
		"cluster-scoped child": {
			child:   &corev1.Node{},
			wantErr: "cluster-scoped resource must not have a namespace-scoped owner, owner's namespace b",
		},
		"child in another namespace": {
			child:   pod(),
			wantErr: "cross-namespace owner references are disallowed, owner's namespace b, obj's namespace a",
		},
	}
	for name, tc := range cases {
		err := SetOwnerReference(owner, tc.child, newScheme(t))

		expect.Equal(t, "error for a "+name, fmt.Sprint(err), tc.wantErr)
	}
}
