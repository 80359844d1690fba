// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file_test

import (
	"context"
	"fmt"
	"os"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

// This example stores a ConfigMap, reopens the directory, and watches the ConfigMap's deletion. In
// an API server, [file.NewRESTOptionsGetter] creates such a Storage for each resource.
func Example() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "storage")
	panicOn(err)
	defer func() { panicOn(os.RemoveAll(dir)) }()

	const key = "/configmaps/default/greeting"
	greeting := &corev1.ConfigMap{
		Namespace: "default",
		Name:      "greeting",
		Data:      map[string]string{"text": "hello"},
	}
	store, configMaps := openConfigMaps(dir)
	panicOn(configMaps.Create(ctx, key, greeting, nil, 0))
	panicOn(store.Close())

	store, configMaps = openConfigMaps(dir)
	defer func() { panicOn(store.Close()) }()
	var stored corev1.ConfigMap
	panicOn(configMaps.Get(ctx, key, storage.GetOptions{}, &stored))
	fmt.Println("after reopening:", stored.Data["text"])

	since := storage.ListOptions{ResourceVersion: stored.ResourceVersion, Predicate: storage.Everything}
	watch, err := configMaps.Watch(ctx, key, since)
	panicOn(err)
	defer watch.Stop()

	panicOn(configMaps.Delete(ctx, key, &stored, nil, storage.ValidateAllObjectFunc, nil, storage.DeleteOptions{}))
	event := <-watch.ResultChan()

	// As in kube-apiserver's watch cache, the object is wrapped, so that watches share its encoding.
	deleted := event.Object.(runtime.CacheableObject).GetObject().(*corev1.ConfigMap)
	fmt.Println(event.Type, deleted.Name)

	// Output:
	// after reopening: hello
	// DELETED greeting
}

// openConfigMaps opens the store in dir, and returns it with its storage for ConfigMaps.
func openConfigMaps(dir string) (*file.Store, *file.Storage) {
	store, err := file.Open(file.Options{Dir: dir})
	panicOn(err)

	configMaps, err := file.NewStorage(store, file.StorageOptions{
		Codec:          scheme.Codecs.LegacyCodec(corev1.SchemeGroupVersion),
		ResourcePrefix: "/configmaps",
		GroupResource:  corev1.Resource("configmaps"),
		NewFunc:        func() runtime.Object { return &corev1.ConfigMap{} },
	})
	panicOn(err)
	return store, configMaps
}

func panicOn(err error) {
	if err != nil {
		panic(err)
	}
}
