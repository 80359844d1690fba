// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// With the behaviour Namespaces, deleting a Namespace deletes its objects. The Namespace stays
// until they and its own finalizers are gone. cm(namespace, name) returns a ConfigMap.

func newNamespace(name string, finalizers ...string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Finalizers: finalizers}}
}

// secretWithFinalizer returns a Secret in the namespace "a".
func secretWithFinalizer() client.Object {
	return manifest("v1 Secret", "metadata: {finalizers: [example.com/f]}")
}

func TestDeletedNamespaceTakesItsObjectsAlong(t *testing.T) {
	ctx := t.Context()
	namespaceA, blocker := newNamespace("a"), secretWithFinalizer()
	unrelated := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "other", Name: "x"}}
	c := NewClientBuilder().WithServerBehaviour(Namespaces).
		WithObjects(namespaceA, blocker, cm("a", "a1"), cm("a", "a2"), widget("a", "w")).
		WithObjects(newNamespace("b"), cm("b", "a"), cm("b", "b")).
		WithObjects(newNamespace("empty"), cm("absent", "orphan"), unrelated).
		Build()
	type names struct{ namespaces, configMaps, widgets string }
	expectLeft := func(when string, want names) {
		t.Helper()
		got := names{
			namespaces: listNames(t, c, "v1 Namespace"),
			configMaps: listNames(t, c, configMapKind),
			widgets:    listNames(t, c, "example.com/v1 Widget"),
		}
		expect.Equal(t, "objects "+when, got, want)
	}

	must(t, c.Delete(ctx, namespaceA, client.DryRunAll))
	expectLeft("after a dry run", names{namespaces: "a b empty", configMaps: "a1 a2 orphan a b", widgets: "w"})

	// An empty Namespace goes at once.
	must(t, c.Delete(ctx, newNamespace("empty")))
	expectLeft("after deleting empty", names{namespaces: "a b", configMaps: "a1 a2 orphan a b", widgets: "w"})

	// An object can be deleted although its Namespace does not exist.
	must(t, c.Delete(ctx, cm("absent", "orphan")))
	expectLeft("after deleting the orphan", names{namespaces: "a b", configMaps: "a1 a2 a b", widgets: "w"})

	// An object that is merely named like a Namespace takes nothing along.
	must(t, c.Delete(ctx, cm("b", "a")))
	expectLeft("after deleting b/a", names{namespaces: "a b", configMaps: "a1 a2 b", widgets: "w"})

	// The Namespace loses its objects of all kinds, but waits for the Secret with the finalizer.
	must(t, c.Delete(ctx, namespaceA))
	expectLeft("after deleting a", names{namespaces: "a b", configMaps: "b"})
	must(t, c.Delete(ctx, namespaceA))
	expectLeft("after deleting a again", names{namespaces: "a b", configMaps: "b"})

	must(t, c.Patch(ctx, blocker, removeFinalizers))
	expectLeft("after the Secret is gone", names{namespaces: "b", configMaps: "b"})

	// An active Namespace outlives its last object.
	must(t, c.Delete(ctx, cm("b", "b")))
	expectLeft("after deleting b/b", names{namespaces: "b"})
}

func TestNamespaceWaitsForItsFinalizers(t *testing.T) {
	tests := map[string]struct {
		behaviour     Behaviour
		wantPhase     corev1.NamespacePhase
		wantConfigMap bool
	}{
		"default":    {wantPhase: "", wantConfigMap: true},
		"Namespaces": {behaviour: Namespaces, wantPhase: corev1.NamespaceTerminating, wantConfigMap: false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			ns := newNamespace("a", "example.com/f")
			c := NewClientBuilder().WithServerBehaviour(test.behaviour).WithObjects(ns, cm("a", "x")).Build()

			must(t, c.Delete(t.Context(), ns))
			stored := get[corev1.Namespace](t, c, client.ObjectKey{Name: "a"})
			expect.Equal(t, "phase", stored.Status.Phase, test.wantPhase)
			expect.Equal(t, "the ConfigMap exists", exists(t, c, cm("a", "x")), test.wantConfigMap)

			must(t, c.Patch(t.Context(), ns, removeFinalizers))
			expect.Equal(t, "the Namespace exists without finalizers", exists(t, c, ns), false)
		})
	}
}

// Objects are deleted along only with a Namespace, and only with the behaviour Namespaces.
func TestOnlyANamespaceDeletesObjects(t *testing.T) {
	tests := map[string]struct {
		behaviour  Behaviour
		deleted    client.Object
		wantExists bool
	}{
		"Namespace without the behaviour": {deleted: newNamespace("a"), wantExists: false},
		"terminating Node with the name of the namespace": {
			behaviour:  Namespaces,
			deleted:    manifest("v1 Node", "metadata: {name: a, finalizers: [example.com/f]}"),
			wantExists: true,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c := NewClientBuilder().WithServerBehaviour(test.behaviour).WithObjects(test.deleted, cm("a", "x")).Build()

			must(t, c.Delete(t.Context(), test.deleted))

			expect.Equal(t, "the deleted object exists", exists(t, c, test.deleted), test.wantExists)
			expect.Equal(t, "the ConfigMap exists", exists(t, c, cm("a", "x")), true)
		})
	}
}

func TestGetRequiresANamespace(t *testing.T) {
	c := NewClientBuilder().WithServerBehaviour(Namespaces).Build()

	err := c.Get(t.Context(), client.ObjectKey{Name: "x"}, &corev1.Pod{})

	expect.Contains(t, "error of Get", fmt.Sprint(err), "namespace is required")
}

// Unlike other objects, a terminating Namespace survives its last finalizer while it has content.
func TestTerminatingNamespaceOutlastsAWrite(t *testing.T) {
	ns, blocker := newNamespace("a", "example.com/f"), secretWithFinalizer()
	c := NewClientBuilder().WithServerBehaviour(Namespaces).WithObjects(ns, blocker).Build()
	must(t, c.Delete(t.Context(), ns))

	must(t, c.Patch(t.Context(), ns, removeFinalizers))
	expect.Equal(t, "the Namespace exists with the Secret in it", exists(t, c, ns), true)

	must(t, c.Patch(t.Context(), blocker, removeFinalizers))
	expect.Equal(t, "the Namespace exists after the Secret is gone", exists(t, c, ns), false)
}

func TestNamespaceInATrackerTerminates(t *testing.T) {
	ns := newNamespace("a", "example.com/f")
	c := NewClientBuilder().WithServerBehaviour(Namespaces).WithObjectTracker(newTracker()).WithObjects(ns).Build()
	must(t, c.Delete(t.Context(), ns))

	err := c.Create(t.Context(), cm("a", "x"))

	failsWith(t, "Create in the terminating Namespace", err, metav1.StatusReasonForbidden)
}
