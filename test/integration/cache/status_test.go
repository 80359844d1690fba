// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// phaseOf and setPhase get and set the status of a Widget in any form.
func phaseOf(t *testing.T, widget client.Object) string {
	t.Helper()
	if typed, ok := widget.(*Widget); ok {
		return typed.Status.Phase
	}
	phase, _, err := unstructured.NestedString(widget.(*unstructured.Unstructured).Object, "status", "phase")
	must(t, err)
	return phase
}

func setPhase(t *testing.T, widget client.Object, phase string) {
	t.Helper()
	if typed, ok := widget.(*Widget); ok {
		typed.Status.Phase = phase
		return
	}
	must(t, unstructured.SetNestedField(widget.(*unstructured.Unstructured).Object, phase, "status", "phase"))
}

// TestCachedReadAfterStatusInMemory checks that the server's response overwrites a status that was
// only changed in memory. After each step, the cache must return the server's object, although
// there are no events.
func TestCachedReadAfterStatusInMemory(t *testing.T) {
	writes := map[string]mainResourceWrite{
		"update with a finalizer":  {addFinalizer: true},
		"patch with a finalizer":   {patch: true, addFinalizer: true},
		"patch of only the status": {patch: true},
	}
	for name, write := range writes {
		for _, form := range []kindForm{typedWidget, unstructuredWidget} {
			t.Run(name+" "+form.String(), func(t *testing.T) { testStatusInMemory(t, form, write) })
		}
	}
}

// mainResourceWrite is a write that does not use the status subresource.
type mainResourceWrite struct {
	patch        bool // instead of an update
	addFinalizer bool // without it, the write changes nothing on the server
}

func testStatusInMemory(t *testing.T, form kindForm, write mainResourceWrite) {
	ctx := t.Context()
	c, widget := createWidgetWithoutEvents(t, form)
	setReadyAndWrite := func() error {
		before := widget.DeepCopyObject().(client.Object)
		setPhase(t, widget, "Ready")
		if write.addFinalizer {
			widget.SetFinalizers([]string{finalizer})
		}
		if write.patch {
			return c.Patch(ctx, widget, client.MergeFrom(before))
		}
		return c.Update(ctx, widget)
	}

	// The server ignores the status, and its response resets the one in memory.
	oldVersion := widget.GetResourceVersion()
	must(t, setReadyAndWrite())
	expectSameAsServer(t, "after the write", c, widget)
	expect.Equal(t, "phase after the write", phaseOf(t, widget), "")
	expect.Equal(t, "the version has changed", widget.GetResourceVersion() != oldVersion, write.addFinalizer)

	// A status update thus comes too late.
	must(t, c.Status().Update(ctx, widget))
	expectSameAsServer(t, "after the status update", c, widget)
	expect.Equal(t, "phase after the status update", phaseOf(t, widget), "")

	// A status that is set again after the write is stored without a conflict.
	must(t, setReadyAndWrite())
	expectSameAsServer(t, "after the second write", c, widget)
	setPhase(t, widget, "Ready")
	must(t, c.Status().Update(ctx, widget))
	expectSameAsServer(t, "after the second status update", c, widget)
	expect.Equal(t, "phase after the second status update", phaseOf(t, widget), "Ready")

	must(t, c.Status().Patch(ctx, widget, mergePatch(`{"status":{"phase":"Done"}}`)))
	expectSameAsServer(t, "after a patch of the status", c, widget)
}

// createWidgetWithoutEvents creates a Widget with a client whose cache is synced and then gets no
// events.
func createWidgetWithoutEvents(t *testing.T, form kindForm) (client.Client, client.Object) {
	t.Helper()
	held, watches := withFaults(config)
	c, ns := startCluster(t, held).GetClient(), createNamespace(t)
	expectElements(t, "at the beginning", form.listKeys(t, c, client.InNamespace(ns)))
	watches.hold()
	t.Cleanup(watches.release)

	widget := form.object(ns, "w")
	must(t, c.Create(t.Context(), widget))
	must(t, c.Get(t.Context(), client.ObjectKeyFromObject(widget), widget))
	return c, widget
}

// expectSameAsServer checks that a cached read and a live read return the object in memory.
func expectSameAsServer(t *testing.T, when string, c client.Client, widget client.Object) {
	t.Helper()
	cached, stored := widget.DeepCopyObject().(client.Object), widget.DeepCopyObject().(client.Object)
	must(t, c.Get(t.Context(), client.ObjectKeyFromObject(widget), cached))
	must(t, live.Get(t.Context(), client.ObjectKeyFromObject(widget), stored))
	for _, obj := range []runtime.Object{cached, stored} { // a typed object may lack its kind
		obj.GetObjectKind().SetGroupVersionKind(widget.GetObjectKind().GroupVersionKind())
	}

	if !equality.Semantic.DeepEqual(cached, stored) {
		t.Errorf("%s the cache shows\n%+v\nthe server\n%+v", when, cached, stored)
	}
	if !equality.Semantic.DeepEqual(widget, stored) {
		t.Errorf("%s the object in memory is\n%+v\nthe server's\n%+v", when, widget, stored)
	}
}
