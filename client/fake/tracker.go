// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/testing"

	"github.com/wherry-dev/wherry/client"
)

// trackerStorage stores records in an object tracker of client-go. It cannot store pending writes, so
// managedFields may be incomplete.
type trackerStorage struct{ testing.ObjectTracker }

func (t trackerStorage) get(k *kind, key types.NamespacedName) (*record, error) {
	obj, err := t.Get(k.gvr, key.Namespace, key.Name)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return asRecord(k, obj)
}

func asRecord(k *kind, obj runtime.Object) (*record, error) {
	o, ok := obj.DeepCopyObject().(client.Object)
	if !ok {
		return nil, fmt.Errorf("the tracker holds a %T, which has no object metadata", obj)
	}
	declared := o.GetObjectKind().GroupVersionKind()
	o.GetObjectKind().SetGroupVersionKind(k.gvk)
	return &record{obj: o, declared: declared}, nil
}

func (t trackerStorage) put(k *kind, key types.NamespacedName, r, old *record) error {
	obj, declared := r.obj.DeepCopyObject(), r.declared
	if old != nil {
		declared = old.declared
	}
	if k.typed { // keep the TypeMeta: a clientset's objects have none
		obj.GetObjectKind().SetGroupVersionKind(declared)
	}
	// Only Add stores an object without changes, but it must guess the resource and know the type.
	if guess, _ := meta.UnsafeGuessKindToResource(k.gvk); r.preloaded && guess == k.gvr {
		if err := t.Add(obj); !runtime.IsNotRegisteredError(err) {
			return err
		}
	}
	if old == nil {
		return t.Create(k.gvr, obj, key.Namespace)
	}
	return t.Update(k.gvr, obj, key.Namespace)
}

func (t trackerStorage) remove(k *kind, key types.NamespacedName, _ client.Object) error {
	return t.Delete(k.gvr, key.Namespace, key.Name)
}

func (t trackerStorage) all(k *kind, namespace string) ([]*record, error) {
	list, err := t.List(k.gvr, k.gvk, namespace)
	if err != nil {
		return nil, err
	}
	var found []*record
	err = meta.EachListItem(list, func(obj runtime.Object) error {
		r, err := asRecord(k, obj)
		found = append(found, r)
		return err
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(found, compareRecords)
	return found, nil
}

// watch uses the tracker's own watch, which includes direct writes to the tracker. Its goroutine ends when the
// watch is stopped, because that closes the tracker's channel.
func (t trackerStorage) watch(ctx context.Context, k *kind, sub *subscription, withExisting bool) (watch.Interface, error) {
	var opts []metav1.ListOptions
	if withExisting { // with any options, even empty ones, a tracker first sends its objects
		opts = append(opts, metav1.ListOptions{})
	}
	inner, err := t.Watch(k.gvr, sub.s.namespace, opts...)
	if err != nil {
		return nil, err
	}
	sub.watcher = newWatcher(ctx, func(*watcher) { inner.Stop() })
	go func() {
		for event := range inner.ResultChan() {
			if r, err := asRecord(k, event.Object); err == nil && sub.s.matches(r.obj) {
				sub.emit(event.Type, r.obj)
			}
		}
	}()
	return sub.watcher, nil
}
