// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
)

// This cache holds two namespaces, only the ConfigMaps of one application, and no managedFields.
func ExampleNew() {
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("ConfigMap"), meta.RESTScopeNamespace)
	c, err := cache.New(&rest.Config{Host: "https://cluster.example.com"}, cache.Options{
		Mapper:            mapper, // only because this example has no API server to ask
		DefaultNamespaces: map[string]cache.Config{"team-a": {}, "team-b": {}},
		DefaultTransform:  cache.TransformStripManagedFields(),
		ByObject: map[client.Object]cache.ByObject{
			&corev1.ConfigMap{}: {Label: labels.SelectorFromSet(labels.Set{"app": "web"})},
		},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	// Reads fail until the cache is started.
	err = c.Get(context.Background(), client.ObjectKey{Namespace: "team-a", Name: "settings"}, &corev1.ConfigMap{})
	_, notStarted := errors.AsType[*cache.ErrCacheNotStarted](err)
	fmt.Println(notStarted)
	// Output: true
}

// Settings for single kinds are given in ByObject.
func ExampleOptions() {
	secrets := fields.OneTermEqualSelector("type", string(corev1.SecretTypeTLS))
	_, err := cache.New(&rest.Config{Host: "https://cluster.example.com"}, cache.Options{
		ReaderFailOnMissingInformer: true, // reads do not start informers
		ByObject: map[client.Object]cache.ByObject{
			&corev1.Secret{}: {Field: secrets},
		},
	})
	fmt.Println(err)
	// Output: <nil>
}

// GetInformer returns at once if the cache is not started. The informer lists its objects after the start.
func ExampleBlockUntilSynced() {
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Pod"), meta.RESTScopeNamespace)
	c, err := cache.New(&rest.Config{Host: "https://cluster.example.com"}, cache.Options{Mapper: mapper})
	if err != nil {
		fmt.Println(err)
		return
	}
	informer, err := c.GetInformer(context.Background(), &corev1.Pod{}, cache.BlockUntilSynced(false))
	fmt.Println(informer.HasSynced(), err)
	// Output: false <nil>
}

func ExampleInformerGetOptions() {
	var o cache.InformerGetOptions
	cache.BlockUntilSynced(false)(&o)
	fmt.Println(*o.BlockUntilSynced)
	// Output: false
}

func ExampleTransformStripManagedFields() {
	pod := &corev1.Pod{Name: "web", ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "kubectl"}}}
	kept, err := cache.TransformStripManagedFields()(pod)
	fmt.Println(kept.(*corev1.Pod).Name, len(kept.(*corev1.Pod).ManagedFields), err)
	// Output: web 0 <nil>
}
