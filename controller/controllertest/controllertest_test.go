// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllertest

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/reconcile"
)

func pod(name string) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: name}}
}

// TestFakeInformer checks that handlers get all events, that a late one gets
// the existing objects, and that a removed one gets nothing.
func TestFakeInformer(t *testing.T) {
	f := &FakeInformer{}
	var heard []string
	listen := func(who string) toolscache.ResourceEventHandlerRegistration {
		name := func(obj any) string { return obj.(metav1.Object).GetName() }
		r, err := f.AddEventHandler(toolscache.ResourceEventHandlerDetailedFuncs{
			AddFunc: func(obj any, initial bool) {
				heard = append(heard, fmt.Sprintf("%s add %s %t", who, name(obj), initial))
			},
			UpdateFunc: func(_, obj any) { heard = append(heard, fmt.Sprintf("%s update %s", who, name(obj))) },
			DeleteFunc: func(obj any) { heard = append(heard, fmt.Sprintf("%s delete %s", who, name(obj))) },
		})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	first := listen("first")
	f.Add(pod("p"))
	late := listen("late")
	f.Update(pod("p"), pod("p"))
	if err := f.RemoveEventHandler(first); err != nil || f.Handlers() != 1 {
		t.Errorf("%d handlers are left, %v", f.Handlers(), err)
	}
	f.Delete(pod("p"))
	want := []string{"first add p false", "late add p true", "first update p", "late update p", "late delete p"}
	if !slices.Equal(heard, want) {
		t.Errorf("heard %q, want %q", heard, want)
	}
	if f.HasSynced() || late.HasSynced() || toolscache.IsDone(late.HasSyncedChecker()) {
		t.Error("it is synced")
	}
	f.Synced()
	f.Synced()
	if !f.HasSynced() || !late.HasSynced() || !toolscache.IsDone(late.HasSyncedChecker()) || !NewFakeInformer(Synced).HasSynced() {
		t.Error("it is not synced")
	}
	f.Run(nil)
	f.RunWithContext(t.Context())
	if f.RunCount != 2 || len(f.GetStore().List()) != 0 {
		t.Errorf("it ran %d times and holds %v", f.RunCount, f.GetStore().List())
	}
}

func TestQueue(t *testing.T) {
	q := &Queue{TypedInterface: workqueue.NewTyped[reconcile.Request]()}
	defer q.ShutDown()
	q.AddAfter(reconcile.Request{}, 1<<62)
	limited := reconcile.Request{NamespacedName: types.NamespacedName{Name: "limited"}}
	q.AddRateLimited(limited)
	q.Forget(reconcile.Request{})
	if q.Len() != 2 || len(q.AddedRatelimited) != 1 || q.NumRequeues(reconcile.Request{}) != 0 {
		t.Errorf("%d are queued and %d noted", q.Len(), len(q.AddedRatelimited))
	}
}

// TestUnconventionalJSON checks that the type can be decoded from JSON and encoded again.
func TestUnconventionalJSON(t *testing.T) {
	const text = `{"kind":"L","apiVersion":"v1","metadata":{"resourceVersion":"7"},"items":[{"metadata":{"name":"a"},"spec":"one"}]}`
	var list UnconventionalListTypeList
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		t.Fatal(err)
	}
	if len(list.Items) != 1 || list.Items[0].Name != "a" || list.Items[0].Spec != "one" || list.ResourceVersion != "7" || list.Kind != "L" {
		t.Errorf("got %+v", list)
	}
	if got, err := json.Marshal(list); err != nil || string(got) != text {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestCopies(t *testing.T) {
	list := &UnconventionalListTypeList{Items: []*UnconventionalListType{{Spec: "one", ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"a": "b"}}}}}
	out := list.DeepCopyObject().(*UnconventionalListTypeList)
	out.Items[0].Labels["a"], out.Items[0].Spec = "c", "two"
	if list.Items[0].Labels["a"] != "b" || list.Items[0].Spec != "one" {
		t.Error("the copy shares memory with the original")
	}
	var none *UnconventionalListType
	if none.DeepCopy() != nil || (ErrorType{}).GetObjectKind() != nil || (ErrorType{}).DeepCopyObject() != nil {
		t.Error("something came of nothing")
	}
}

func TestExistingIndexesStay(t *testing.T) {
	var f FakeInformer
	for _, value := range []string{"first", "second"} {
		index := func(any) ([]string, error) { return []string{value}, nil }
		given := toolscache.Indexers{toolscache.NamespaceIndex: index, "own": index, value: index}
		err := f.AddIndexers(given)
		if err != nil || len(given) != 3 {
			t.Fatalf("got %v, and the caller's map has %d of 3 indexes", err, len(given))
		}
	}
	f.Add(pod("p"))
	for index, want := range map[string]string{toolscache.NamespaceIndex: "a", "own": "first", "second": "second"} {
		if got := f.GetIndexer().ListIndexFuncValues(index); !slices.Equal(got, []string{want}) {
			t.Errorf("the index %s has %q, want %s", index, got, want)
		}
	}
}

func TestHandlerOfAnUpdateFindsTheNewObjectInTheStore(t *testing.T) {
	f, before, after := NewFakeInformer(), pod("p"), pod("p")
	var got []any
	_, err := f.AddEventHandlerWithResyncPeriod(toolscache.ResourceEventHandlerFuncs{
		UpdateFunc: func(oldObj, newObj any) { got = append(f.GetStore().List(), oldObj, newObj) },
	}, 0)
	f.Add(before)
	f.Update(before, after)
	if err != nil || !slices.Equal(got, []any{after, before, after}) {
		t.Errorf("the stored, the old or the new object is wrong; the error is %v", err)
	}
}

func TestCopiesAreComplete(t *testing.T) {
	list := &UnconventionalListTypeList{Items: []*UnconventionalListType{{Spec: "one"}, {Spec: "two"}}}
	list.RemainingItemCount = new(int64(1))
	for _, obj := range []runtime.Object{list, list.Items[0], (*UnconventionalListTypeList)(nil)} {
		if got := obj.DeepCopyObject(); !reflect.DeepEqual(got, obj) {
			t.Errorf("got %+v, want %+v", got, obj)
		}
	}
	if list.DeepCopy().RemainingItemCount == list.RemainingItemCount {
		t.Error("the copy shares its metadata with the original")
	}
}
