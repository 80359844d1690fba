// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/client/apiutil"
)

// newUsersInformer calls Options.NewInformer. The informer keeps its own watch error handler and transform, unless the options
// have one.
func (c *informerCache) newUsersInformer(lw *listWatch, indexers toolscache.Indexers) (toolscache.SharedIndexInformer, error) {
	example := lw.newItem()
	if lw.metadata {
		lw.setKind(example)
	}
	source := usersSource{lw, c.scheme}
	shared := c.newInformer(&toolscache.ListWatch{ListWithContextFunc: source.list, WatchFuncWithContext: source.watch}, example, c.spread(lw.scope.syncPeriod), indexers)
	if apiutil.IsNil(shared) {
		return nil, errors.New("NewInformer returned nil")
	}
	if c.watchErrorHandler != nil {
		if err := shared.SetWatchErrorHandlerWithContext(lw.reflectorFailed); err != nil {
			return nil, err
		}
	}
	if lw.scope.transform != nil {
		return shared, shared.SetTransform(lw.transform)
	}
	return shared, nil
}

// usersSource lists and watches for a user's informer, with the Go types that client-go's clients return. It tells waiting reads
// of failures, because the informer's error handler may not.
type usersSource struct {
	lw     *listWatch
	scheme *runtime.Scheme
}

func (s usersSource) list(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
	untyped, err := s.lw.listAll(ctx, opts)
	if err != nil {
		s.failed(ctx, err)
		return nil, err
	}
	typed, err := s.newList()
	if err != nil {
		return untyped, nil // the scheme need not have the list
	}
	if err := copyList(untyped, typed); err != nil {
		return nil, fmt.Errorf("fill a %T: %w", typed, err)
	}
	return typed, nil
}

func (s usersSource) watch(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error) {
	w, err := s.lw.watch(ctx, opts)
	if err != nil && opts.SendInitialEvents == nil { // otherwise the reflector tries a plain list, whose result counts
		s.failed(ctx, err)
	}
	return w, err
}

func (s usersSource) failed(ctx context.Context, err error) {
	if ctx.Err() == nil {
		s.lw.health.failedQuietly(err)
	}
}

// newList returns an empty list for the objects of the informer.
func (s usersSource) newList() (runtime.Object, error) {
	kind := apiutil.ListKind(s.lw.gvk)
	switch apiutil.FormOf(s.lw.newItem()) {
	case apiutil.Unstructured:
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind)
		return list, nil
	case apiutil.Metadata:
		return &metav1.PartialObjectMetadataList{}, nil
	}
	return s.scheme.New(kind)
}

// copyList gives a list the items and metadata of one with another Go type.
func copyList(from, to runtime.Object) error {
	items, errItems := meta.ExtractList(from)
	source, errSource := meta.ListAccessor(from)
	target, errTarget := meta.ListAccessor(to)
	if err := errors.Join(errItems, errSource, errTarget); err != nil {
		return err
	}
	target.SetResourceVersion(source.GetResourceVersion())
	target.SetContinue(source.GetContinue())
	target.SetRemainingItemCount(source.GetRemainingItemCount())
	return meta.SetList(to, items)
}
