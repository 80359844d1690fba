// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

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
func (s *Source) newUsersInformer(indexers toolscache.Indexers) (toolscache.SharedIndexInformer, error) {
	example := s.newItem()
	if s.metadata {
		s.setKind(example)
	}
	source := usersSource{s}
	shared := s.config.NewInformer(&toolscache.ListWatch{ListWithContextFunc: source.list, WatchFuncWithContext: source.watch}, example, spread(s.scope.SyncPeriod), indexers)
	if apiutil.IsNil(shared) {
		return nil, errors.New("NewInformer returned nil")
	}
	if s.config.WatchErrorHandler != nil {
		if err := shared.SetWatchErrorHandlerWithContext(s.reflectorFailed); err != nil {
			return nil, err
		}
	}
	if s.scope.Transform != nil {
		return shared, shared.SetTransform(s.transform)
	}
	return shared, nil
}

// usersSource lists and watches for a user's informer, with the Go types that client-go's clients return. It tells waiting reads
// of failures, because the informer's error handler may not.
type usersSource struct {
	of *Source
}

func (u usersSource) list(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
	untyped, err := u.of.listAll(ctx, opts)
	if err != nil {
		u.failed(ctx, err)
		return nil, err
	}
	typed, err := u.newList()
	if err != nil {
		return untyped, nil // the scheme need not have the list
	}
	if err := copyList(untyped, typed); err != nil {
		return nil, fmt.Errorf("fill a %T: %w", typed, err)
	}
	return typed, nil
}

func (u usersSource) watch(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error) {
	w, err := u.of.watch(ctx, opts)
	if err != nil && opts.SendInitialEvents == nil { // otherwise the reflector tries a plain list, whose result counts
		u.failed(ctx, err)
	}
	return w, err
}

func (u usersSource) failed(ctx context.Context, err error) {
	if ctx.Err() == nil {
		u.of.health.failedQuietly(err)
	}
}

// newList returns an empty list for the objects of the informer.
func (u usersSource) newList() (runtime.Object, error) {
	kind := apiutil.ListKind(u.of.gvk)
	switch apiutil.FormOf(u.of.newItem()) {
	case apiutil.Unstructured:
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind)
		return list, nil
	case apiutil.Metadata:
		return &metav1.PartialObjectMetadataList{}, nil
	}
	return u.of.config.Scheme.New(kind)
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
