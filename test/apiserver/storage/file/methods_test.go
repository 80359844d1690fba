// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"context"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/apitesting"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/apis/example"
	examplev1 "k8s.io/apiserver/pkg/apis/example/v1"
	"k8s.io/apiserver/pkg/registry/generic"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/storagebackend"
)

// TestSpecifiedMethods calls each method that the storage must have, whether or not Kubernetes calls it.
func TestSpecifiedMethods(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	pods := schema.GroupResource{Resource: "pods"}
	config := storagebackend.NewDefaultConfig("/registry", apitesting.TestCodec(codecs, examplev1.SchemeGroupVersion))
	store := openTest(t, Options{Dir: t.TempDir(), ProgressPeriod: time.Hour})
	o, err := NewRESTOptionsGetter(generic.RESTOptions{StorageConfig: config.ForResource(pods)}, store).GetRESTOptions(pods, nil)
	noError(t, err)
	decorated, destroy, err := o.Decorator(o.StorageConfig, "/pods", nil, func() runtime.Object { return &example.Pod{} }, nil, nil, nil, nil)
	noError(t, err)
	defer destroy()
	st := decorated.(*Storage)

	var pod example.Pod
	for _, key := range []string{"/pods/ab/p", "/pods/a/p"} {
		noError(t, st.Create(ctx, key, &example.Pod{ObjectMeta: metav1.ObjectMeta{Name: "p"}}, &pod, 0))
	}
	for key, want := range map[string]int64{"/pods": 2, "/pods/a": 1, "/pods/a/": 1, "/pods/b": 0} {
		var list example.PodList
		noError(t, st.GetList(ctx, key, storage.ListOptions{Recursive: true, Predicate: storage.Everything}, &list))
		if n, err := st.Count(key); err != nil || n != want || int64(len(list.Items)) != want {
			t.Errorf("%s: %d listed, %d counted, %v; want %d", key, len(list.Items), n, err, want)
		}
	}
	if _, err := st.Count("/pods/../secrets"); err == nil {
		t.Error("Count accepts a key of another resource")
	}

	w, err := st.Watch(ctx, "/pods/a/p", storage.ListOptions{ResourceVersion: pod.ResourceVersion, Predicate: storage.Everything, ProgressNotify: true})
	noError(t, err)
	defer w.Stop()
	wantEvent := func(want watch.EventType) {
		t.Helper()
		e := <-w.ResultChan()
		if rev, err := st.Versioner().ObjectResourceVersion(e.Object); err != nil || e.Type != want || int64(rev) != store.Revision() {
			t.Fatalf("%s at %d, %v; want %s at %d", e.Type, rev, err, want, store.Revision())
		}
	}
	noError(t, st.GuaranteedUpdate(ctx, "/pods/a/p", &example.Pod{}, false, nil, storage.SimpleUpdate(func(o runtime.Object) (runtime.Object, error) {
		o.(*example.Pod).Spec.NodeName = "node"
		return o, nil
	}), nil))
	wantEvent(watch.Modified)
	if err := st.Get(ctx, "/pods/a/p", storage.GetOptions{}, &pod); err != nil || pod.Spec.NodeName != "node" {
		t.Errorf("after the update: %+v, %v", pod, err)
	}
	noError(t, st.Delete(ctx, "/pods/a/p", &pod, nil, storage.ValidateAllObjectFunc, nil, storage.DeleteOptions{}))
	wantEvent(watch.Deleted)
	noError(t, st.RequestWatchProgress(ctx))
	wantEvent(watch.Bookmark)
}
