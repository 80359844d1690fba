// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

func namespace(name string, finalizers ...string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Finalizers: finalizers}}
}

func TestDeletedNamespaceTakesItsObjectsAlong(t *testing.T) {
	ctx, ns, held := t.Context(), namespace("a"), manifest("v1 Secret", "metadata: {"+finalizer+"}")
	other := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "other", Name: "x"}}
	c := NewClientBuilder().WithServerBehaviour(Namespaces).WithObjects(ns, namespace("b"), namespace("empty"), other, held).
		WithObjects(cm("a", "1"), cm("a", "2"), cm("b", "a"), cm("b", "b"), cm("absent", "3"), widget("a", "w")).Build()
	for _, step := range []struct {
		what string
		do   func() error
		want string
	}{
		{"dry run", func() error { return c.Delete(ctx, ns, client.DryRunAll) }, "a b empty; 1 2 3 a b; w"},
		{"empty namespace", func() error { return c.Delete(ctx, namespace("empty")) }, "a b; 1 2 3 a b; w"},
		{"object without its namespace", func() error { return c.Delete(ctx, cm("absent", "3")) }, "a b; 1 2 a b; w"},
		{"object named like a namespace", func() error { return c.Delete(ctx, cm("b", "a")) }, "a b; 1 2 b; w"},
		{"namespace", func() error { return c.Delete(ctx, ns) }, "a b; b; "},
		{"namespace again", func() error { return c.Delete(ctx, ns) }, "a b; b; "},
		{"its last object", func() error { return c.Patch(ctx, held, removeFinalizers) }, "b; b; "},
		{"last object of an active namespace", func() error { return c.Delete(ctx, cm("b", "b")) }, "b; ; "},
	} {
		must(t, step.do())
		var left []string
		for _, kind := range []string{"v1 Namespace", "v1 ConfigMap", "example.com/v1 Widget"} {
			left = append(left, namesIn(listOf(t, c, kind)))
		}
		equal(t, step.what, strings.Join(left, "; "), step.want)
	}
}

func TestNamespaceWaitsForItsFinalizers(t *testing.T) {
	for with, want := range map[Behaviour]corev1.NamespacePhase{0: "", Namespaces: corev1.NamespaceTerminating} {
		ns := namespace("a", "example.com/f")
		c := NewClientBuilder().WithServerBehaviour(with).WithObjects(ns, cm("a", "x")).Build()
		must(t, c.Delete(t.Context(), ns))
		equal(t, "phase", get[corev1.Namespace](t, c, client.ObjectKey{Name: "a"}).Status.Phase, want)
		equal(t, "its object exists", exists(t, c, cm("a", "x")), with == 0)
		must(t, c.Patch(t.Context(), ns, removeFinalizers))
		equal(t, "it exists", exists(t, c, ns), false)
	}
}

func TestOnlyANamespaceDeletesObjects(t *testing.T) {
	for with, obj := range map[Behaviour]client.Object{
		0: namespace("a"), Namespaces: manifest("v1 Node", "metadata: {name: a, "+finalizer+"}"),
	} {
		c := NewClientBuilder().WithServerBehaviour(with).WithObjects(obj, cm("a", "x")).Build()
		must(t, c.Delete(t.Context(), obj))
		equal(t, "the deleted object exists", exists(t, c, obj), with == Namespaces)
		equal(t, "the other object exists", exists(t, c, cm("a", "x")), true)
	}
}

func TestGetRequiresANamespace(t *testing.T) {
	err := NewClientBuilder().WithServerBehaviour(Namespaces).Build().Get(t.Context(), client.ObjectKey{Name: "x"}, &corev1.Pod{})
	if err == nil || !strings.Contains(err.Error(), "namespace is required") {
		t.Errorf("got %v", err)
	}
}

func TestTerminatingNamespaceOutlastsAWrite(t *testing.T) {
	ctx, ns, held := t.Context(), namespace("a", "example.com/f"), manifest("v1 Secret", "metadata: {"+finalizer+"}")
	c := NewClientBuilder().WithServerBehaviour(Namespaces).WithObjects(ns, held).Build()
	must(t, c.Delete(ctx, ns))
	must(t, c.Patch(ctx, ns, removeFinalizers))
	equal(t, "it exists with an object", exists(t, c, ns), true)
	must(t, c.Patch(ctx, held, removeFinalizers))
	equal(t, "it exists without objects", exists(t, c, ns), false)
}

func TestNamespaceInATrackerTerminates(t *testing.T) {
	ns := namespace("a", "example.com/f")
	c := NewClientBuilder().WithServerBehaviour(Namespaces).WithObjectTracker(newTracker()).WithObjects(ns).Build()
	must(t, c.Delete(t.Context(), ns))
	failsWith(t, "create in it", c.Create(t.Context(), cm("a", "x")), metav1.StatusReasonForbidden)
}
