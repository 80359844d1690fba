// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// create creates an object with labels. Metadata cannot be created, so that form uses an
// unstructured object.
func (k kindForm) create(t *testing.T, c client.Client, ns, name string, with labels.Set) client.Object {
	t.Helper()
	if k.form == apiutil.Metadata {
		k.form = apiutil.Unstructured
	}
	obj := k.object(ns, name)
	obj.SetLabels(with)
	must(t, c.Create(t.Context(), obj))
	if obj.GetUID() == "" || obj.GetResourceVersion() == "" || obj.GetCreationTimestamp().Unix() <= 0 {
		t.Fatalf("the object does not contain the response: %v", obj)
	}
	return obj
}

// expectKind checks that an object names its kind, unless it has a Go type.
func (k kindForm) expectKind(t *testing.T, obj client.Object) {
	t.Helper()
	if k.form != apiutil.Typed {
		expect.Equal(t, "kind", obj.GetObjectKind().GroupVersionKind(), k.kind)
	}
}

func sortedNames(t *testing.T, list client.ObjectList) (names []string) {
	t.Helper()
	must(t, meta.EachListItem(list, func(item runtime.Object) error {
		names = append(names, item.(client.Object).GetName())
		return nil
	}))
	slices.Sort(names)
	return names
}

// Get and List behave the same for typed, unstructured and metadata objects.
func TestReadsInEveryForm(t *testing.T) {
	c := newClient(t, client.Options{})
	for _, form := range allForms {
		t.Run(form.name, func(t *testing.T) {
			ns, otherNS := createNamespace(t, c), createNamespace(t, c)
			created := form.create(t, c, ns, "x", labels.Set{"app": "web", "canary": ""})
			form.create(t, c, ns, "y", labels.Set{"app": "web"})
			form.create(t, c, ns, "z", labels.Set{"app": "db"})
			form.create(t, c, otherNS, "elsewhere", labels.Set{"app": "web"})

			// Get replaces the whole content of its target.
			got := form.object("", "")
			got.SetAnnotations(map[string]string{"old": "gone"})
			must(t, c.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: "x"}, got))
			expect.Equal(t, "UID", got.GetUID(), created.GetUID())
			expect.Equal(t, "label", got.GetLabels()["app"], "web")
			expect.Equal(t, "number of annotations", len(got.GetAnnotations()), 0)
			form.expectKind(t, got)

			err := c.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: "none"}, form.object("", ""))
			expectReason(t, "Get of a missing object", err, metav1.StatusReasonNotFound)
			expect.ErrorIs(t, "IgnoreNotFound", client.IgnoreNotFound(err), nil)

			checkListOptions(t, c, form, ns, otherNS)
			checkPages(t, c, form, ns)
		})
	}
}

// checkListOptions selects among the objects of TestReadsInEveryForm.
func checkListOptions(t *testing.T, c client.Client, form kindForm, ns, otherNS string) {
	type options = []client.ListOption
	inNS, isWeb := client.InNamespace(ns), client.MatchingLabels{"app": "web"}
	isDB := labels.SelectorFromSet(labels.Set{"app": "db"})
	inOtherNS := fields.OneTermEqualSelector("metadata.namespace", otherNS)
	tests := map[string]struct {
		opts options
		want []string
	}{
		"all of them":  {opts: options{inNS}, want: []string{"x", "y", "z"}},
		"labels":       {opts: options{inNS, isWeb}, want: []string{"x", "y"}},
		"labels twice": {opts: options{inNS, isWeb, client.HasLabels{"canary"}}, want: []string{"x"}},
		"selector": {
			opts: options{inNS, client.MatchingLabelsSelector{Selector: isDB}},
			want: []string{"z"},
		},
		"field": {
			opts: options{inNS, client.MatchingFields{"metadata.name": "y"}},
			want: []string{"y"},
		},
		"field selector": {
			opts: options{client.MatchingFieldsSelector{Selector: inOtherNS}},
			want: []string{"elsewhere"},
		},
		"struct of options": {
			opts: options{&client.ListOptions{Namespace: ns, LabelSelector: isDB}},
			want: []string{"z"},
		},
		"raw": {
			opts: options{inNS, &client.ListOptions{Raw: &metav1.ListOptions{LabelSelector: "app=db"}}},
			want: []string{"z"},
		},

		// These must select nothing, rather than everything.
		"nothing by label": {opts: options{inNS, client.MatchingLabelsSelector{Selector: labels.Nothing()}}},
		"nothing by field": {opts: options{inNS, client.MatchingFieldsSelector{}}},
		"invalid label":    {opts: options{inNS, client.HasLabels{"not a label"}}},
	}
	for name, test := range tests {
		list := form.list()
		expect.ErrorIs(t, name, c.List(t.Context(), list, test.opts...), nil)
		expect.Equal(t, name, sortedNames(t, list), test.want)
	}
}

// checkPages lists the three objects of TestReadsInEveryForm in two pages.
func checkPages(t *testing.T, c client.Client, form kindForm, ns string) {
	list := form.list()
	for _, want := range [][]string{{"x", "y"}, {"z"}} {
		next := client.Continue(list.GetContinue())
		must(t, c.List(t.Context(), list, client.InNamespace(ns), client.Limit(2), next))
		expect.Equal(t, "page", sortedNames(t, list), want)
	}
	expect.Equal(t, "continue token of the last page", list.GetContinue(), "")
}

// Objects of each form can be patched and deleted. All but metadata can be created and updated.
func TestWritesInEveryForm(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{})
	for _, form := range allForms {
		t.Run(form.name, func(t *testing.T) {
			ns := createNamespace(t, c)
			var obj client.Object
			if form.form == apiutil.Metadata {
				obj = checkCreateAndUpdateFail(t, c, form, ns)
			} else {
				obj = checkCreateAndUpdate(t, c, form, ns)
			}
			checkPatch(t, c, obj)
			checkDelete(t, c, obj)
		})
	}
}

func checkCreateAndUpdateFail(t *testing.T, c client.Client, form kindForm, ns string) client.Object {
	ctx, obj := t.Context(), form.object(ns, "x")
	if err := c.Create(ctx, obj); err == nil {
		t.Error("Create accepted metadata alone, want an error")
	}

	form.create(t, c, ns, "x", nil)
	must(t, c.Get(ctx, client.ObjectKeyFromObject(obj), obj))
	if err := c.Update(ctx, obj); err == nil {
		t.Error("Update accepted metadata alone, want an error")
	}
	return obj
}

func checkCreateAndUpdate(t *testing.T, c client.Client, form kindForm, ns string) client.Object {
	ctx, obj := t.Context(), form.object(ns, "x")
	must(t, c.Create(ctx, form.object(ns, "x"), client.DryRunAll))
	err := c.Get(ctx, client.ObjectKeyFromObject(obj), form.object(ns, "x"))
	expectReason(t, "Get after a dry run", err, metav1.StatusReasonNotFound)

	must(t, c.Create(ctx, obj, client.FieldOwner("owner-1")))
	err = c.Create(ctx, form.object(ns, "x"))
	expectReason(t, "second Create", err, metav1.StatusReasonAlreadyExists)
	expect.ErrorIs(t, "IgnoreAlreadyExists", client.IgnoreAlreadyExists(err), nil)

	obj.SetAnnotations(map[string]string{"updated": "yes"})
	stale := obj.DeepCopyObject().(client.Object)
	must(t, c.Update(ctx, obj, client.FieldOwner("owner-2")))
	expectReason(t, "Update of an old version", c.Update(ctx, stale), metav1.StatusReasonConflict)
	return obj
}

func checkPatch(t *testing.T, c client.Client, obj client.Object) {
	ctx, before := t.Context(), obj.DeepCopyObject().(client.Object)
	obj.SetLabels(map[string]string{"patched": "yes"})
	must(t, c.Patch(ctx, obj, client.MergeFrom(before), client.FieldOwner("patcher")))
	expect.Equal(t, "label after the merge patch", obj.GetLabels()["patched"], "yes")
	if obj.GetResourceVersion() == before.GetResourceVersion() {
		t.Error("the patched object still has its old resourceVersion")
	}

	stale := before.DeepCopyObject().(client.Object)
	stale.SetLabels(map[string]string{"patched": "twice"})
	err := c.Patch(ctx, stale, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	expectReason(t, "locked Patch of an old version", err, metav1.StatusReasonConflict)

	removeLabel := []byte(`[{"op":"remove","path":"/metadata/labels/patched"}]`)
	must(t, c.Patch(ctx, obj, client.RawPatch(types.JSONPatchType, removeLabel)))
	expect.Equal(t, "number of labels after the JSON patch", len(obj.GetLabels()), 0)
}

func checkDelete(t *testing.T, c client.Client, obj client.Object) {
	ctx := t.Context()
	err := c.Delete(ctx, obj, client.Preconditions{UID: new(types.UID("another"))})
	expectReason(t, "Delete with another UID", err, metav1.StatusReasonConflict)

	// The dry run leaves the object for the real Delete.
	inBackground := client.PropagationPolicy(metav1.DeletePropagationBackground)
	must(t, c.Delete(ctx, obj, client.DryRunAll, inBackground, client.GracePeriodSeconds(0)))
	must(t, c.Delete(ctx, obj, client.Preconditions{UID: new(obj.GetUID())}))

	expectReason(t, "second Delete", c.Delete(ctx, obj), metav1.StatusReasonNotFound)
}

// DeleteAllOf deletes only the selected objects of one namespace, and respects finalizers.
func TestDeleteAllOfAtItsEdges(t *testing.T) {
	c := newClient(t, client.Options{})
	for _, form := range allForms {
		t.Run(form.name, func(t *testing.T) { testDeleteAllOf(t, c, form) })
	}

	err := c.DeleteAllOf(t.Context(), &corev1.Namespace{})
	expectReason(t, "DeleteAllOf of Namespaces", err, metav1.StatusReasonMethodNotAllowed)
}

func testDeleteAllOf(t *testing.T, c client.Client, form kindForm) {
	ns, otherNS, ctx := createNamespace(t, c), createNamespace(t, c), t.Context()
	inNS, isWeb := client.InNamespace(ns), client.MatchingLabels{"app": "web"}
	form.create(t, c, ns, "web", labels.Set{"app": "web"})
	finalized := form.create(t, c, ns, "finalized", labels.Set{"app": "web"})
	form.create(t, c, ns, "db", labels.Set{"app": "db"})
	elsewhere := form.create(t, c, otherNS, "elsewhere", labels.Set{"app": "web"})
	must(t, client.AddFinalizer(ctx, c, c, finalized, "example.com/f"))
	list := form.list()

	// Nothing is deleted without a namespace, or with a nil selector.
	err := c.DeleteAllOf(ctx, form.object("", ""), isWeb)
	if !apierrors.IsMethodNotSupported(err) && !apierrors.IsNotFound(err) {
		t.Errorf("without a namespace: got %v, want MethodNotAllowed or NotFound", err)
	}
	must(t, c.DeleteAllOf(ctx, form.object("", ""), inNS, client.MatchingLabelsSelector{}))
	must(t, c.List(ctx, list, inNS))
	expect.Equal(t, "objects at first", sortedNames(t, list), []string{"db", "finalized", "web"})

	must(t, c.DeleteAllOf(ctx, form.object("", ""), inNS, isWeb))
	must(t, c.List(ctx, list, inNS))
	expect.Equal(t, "remaining objects", sortedNames(t, list), []string{"db", "finalized"})
	must(t, c.Get(ctx, client.ObjectKeyFromObject(finalized), finalized))
	expect.Equal(t, "finalized is being deleted", finalized.GetDeletionTimestamp() != nil, true)

	must(t, client.RemoveFinalizer(ctx, c, c, finalized, "example.com/f"))
	err = client.RemoveFinalizer(ctx, c, c, finalized, "example.com/f")
	expect.ErrorIs(t, "RemoveFinalizer of an object that is gone", err, nil)

	err = c.Get(ctx, client.ObjectKeyFromObject(elsewhere), form.object("", ""))
	expect.ErrorIs(t, "Get in the other namespace", err, nil)
}

// A watch delivers the events of the selected objects, in the form of the list that it was given.
func TestWatchInEveryForm(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{})
	for _, form := range allForms {
		t.Run(form.name, func(t *testing.T) { testWatch(t, c, form) })
	}

	_, err := c.Watch(t.Context(), typedConfigMap.list(), client.MatchingFields{"no.such.field": "x"})
	if err == nil {
		t.Error("Watch accepted an unknown field, want an error")
	}
	_, err = c.Watch(t.Context(), &metav1.PartialObjectMetadataList{})
	if !runtime.IsMissingKind(err) {
		t.Errorf("Watch of a list without a kind: got %v, want an error about that", err)
	}
}

func testWatch(t *testing.T, c client.WithWatch, form kindForm) {
	ns, ctx := createNamespace(t, c), t.Context()
	events, err := c.Watch(ctx, form.list(), client.InNamespace(ns), client.MatchingLabels{"app": "web"},
		client.Limit(1), client.Continue("x")) // a watch must ignore these two
	must(t, err)
	defer events.Stop()

	form.create(t, c, ns, "unselected", nil)
	obj := form.create(t, c, ns, "selected", labels.Set{"app": "web"})
	before := obj.DeepCopyObject().(client.Object)
	obj.SetAnnotations(map[string]string{"a": "b"})
	must(t, c.Patch(ctx, obj, client.MergeFrom(before)))
	must(t, c.Delete(ctx, obj))

	for _, want := range []watch.EventType{watch.Added, watch.Modified, watch.Deleted} {
		select {
		case event := <-events.ResultChan():
			got, ok := event.Object.(client.Object)
			if !ok || event.Type != want {
				t.Fatalf("got %s of %T %v, want %s", event.Type, event.Object, event.Object, want)
			}
			expect.Equal(t, "name", got.GetName(), "selected")
			expect.Equal(t, "form", apiutil.FormOf(got), form.form)
			form.expectKind(t, got)
		case <-time.After(timeout):
			t.Fatalf("no %s within %s", want, timeout)
		}
	}
}

// TestFinalizersOfOthers checks that adding and removing a finalizer does not change those of
// others, even if they write at the same time.
func TestFinalizersOfOthers(t *testing.T) {
	t.Parallel()
	const mine, theirs = "example.com/mine", "example.com/theirs"
	c := newClient(t, client.Options{})
	ns, ctx := createNamespace(t, c), t.Context()
	myCopy := typedConfigMap.create(t, c, ns, "x", nil)
	theirCopy := myCopy.DeepCopyObject().(client.Object)

	// Each write makes the other copy stale. The helpers must notice that and retry.
	must(t, client.AddFinalizer(ctx, c, nil, theirCopy, theirs))
	must(t, client.AddFinalizer(ctx, c, nil, myCopy, mine))
	expect.Equal(t, "finalizers after both were added", myCopy.GetFinalizers(), []string{theirs, mine})

	must(t, client.RemoveFinalizer(ctx, c, nil, theirCopy, theirs))
	expect.Equal(t, "finalizers after theirs was removed", theirCopy.GetFinalizers(), []string{mine})

	// A call for a deleted object must not touch a new one with the same name.
	must(t, c.Delete(ctx, myCopy))
	must(t, client.RemoveFinalizer(ctx, c, nil, myCopy, mine))
	recreated := typedConfigMap.create(t, c, ns, "x", nil)
	must(t, client.AddFinalizer(ctx, c, nil, recreated, mine))

	must(t, client.RemoveFinalizer(ctx, c, nil, myCopy, mine))

	must(t, c.Get(ctx, client.ObjectKeyFromObject(recreated), recreated))
	expect.Equal(t, "finalizers of the new object", recreated.GetFinalizers(), []string{mine})
}
