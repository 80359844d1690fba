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

// TestSpecifiedMethods takes a Pod from creation to deletion, to call each method that Storage
// must have, including those that Kubernetes itself does not call.
func TestSpecifiedMethods(t *testing.T) {
	const key = "/pods/a/p"
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	store := openTest(t, Options{Dir: t.TempDir(), ProgressPeriod: time.Hour}) // no periodic bookmarks
	pods := podStorageFromRESTOptions(t, store)

	var pod example.Pod
	meta := metav1.ObjectMeta{Name: "p"}
	noError(t, pods.Create(ctx, "/pods/ab/p", &example.Pod{ObjectMeta: meta}, &pod, 0))
	noError(t, pods.Create(ctx, key, &example.Pod{ObjectMeta: meta}, &pod, 0))

	// GetList and Count match whole path segments: the namespace "a" does not include "ab".
	for prefix, want := range map[string]int{"/pods": 2, "/pods/a": 1, "/pods/a/": 1, "/pods/b": 0} {
		wantLen(t, "GetList of "+prefix, listPodsUnder(t, pods, prefix), want)
		count, err := pods.Count(prefix)
		noError(t, err)
		wantEqual(t, "Count of "+prefix, count, int64(want))
	}
	if _, err := pods.Count("/pods/../secrets"); err == nil {
		t.Error("Count accepted a key of another resource, want an error")
	}

	// Each of the remaining steps sends one event, at the store's latest revision.
	watcher, err := pods.Watch(ctx, key, storage.ListOptions{
		ResourceVersion: pod.ResourceVersion,
		Predicate:       storage.Everything,
		ProgressNotify:  true,
	})
	noError(t, err)
	defer watcher.Stop()
	wantEvent := func(want watch.EventType) {
		t.Helper()
		event := <-watcher.ResultChan()
		revision, err := pods.Versioner().ObjectResourceVersion(event.Object)
		noError(t, err)
		if event.Type != want || int64(revision) != store.Revision() {
			t.Fatalf("got %s at revision %d, want %s at %d", event.Type, revision, want, store.Revision())
		}
	}

	setNodeName := storage.SimpleUpdate(func(obj runtime.Object) (runtime.Object, error) {
		obj.(*example.Pod).Spec.NodeName = "node"
		return obj, nil
	})
	noError(t, pods.GuaranteedUpdate(ctx, key, &example.Pod{}, false, nil, setNodeName, nil))
	wantEvent(watch.Modified)
	noError(t, pods.Get(ctx, key, storage.GetOptions{}, &pod))
	wantEqual(t, "NodeName after the update", pod.Spec.NodeName, "node")

	noError(t, pods.Delete(ctx, key, &pod, nil, storage.ValidateAllObjectFunc, nil, storage.DeleteOptions{}))
	wantEvent(watch.Deleted)

	noError(t, pods.RequestWatchProgress(ctx))
	wantEvent(watch.Bookmark)
}

// Without NewFunc, a Storage could neither decode a list nor send a bookmark.
func TestStorageRequiresNewFunc(t *testing.T) {
	store := openTest(t, Options{Mode: Memory})
	options := podStorageFromRESTOptions(t, store).opts
	options.NewFunc = nil

	_, err := NewStorage(store, options)

	wantErrorContains(t, "NewStorage", err, "NewFunc is required")
}

// podStorageFromRESTOptions obtains the Storage for Pods in the way that an API server does.
func podStorageFromRESTOptions(t *testing.T, store *Store) *Storage {
	t.Helper()
	resource := schema.GroupResource{Resource: "pods"}
	codec := apitesting.TestCodec(codecs, examplev1.SchemeGroupVersion)
	config := storagebackend.NewDefaultConfig("/registry", codec).ForResource(resource)
	getter := NewRESTOptionsGetter(generic.RESTOptions{StorageConfig: config}, store)
	options, err := getter.GetRESTOptions(resource, nil)
	noError(t, err)

	newPod := func() runtime.Object { return &example.Pod{} }
	pods, destroy, err := options.Decorator(options.StorageConfig, "/pods", nil, nil, newPod, nil, nil, nil, nil)
	noError(t, err)
	t.Cleanup(destroy)
	return pods.(*Storage)
}

func listPodsUnder(t *testing.T, pods *Storage, prefix string) []example.Pod {
	t.Helper()
	var list example.PodList
	options := storage.ListOptions{Recursive: true, Predicate: storage.Everything}
	noError(t, pods.GetList(t.Context(), prefix, options, &list))
	return list.Items
}
