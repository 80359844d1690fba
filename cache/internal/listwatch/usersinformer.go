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

// newUsersInformer creates the informer with the user's Options.NewInformer. The informer keeps its
// own watch error handler and transform, unless the cache's options set them.
func (s *Source) newUsersInformer(indexers toolscache.Indexers) (toolscache.SharedIndexInformer, error) {
	example := s.newItem()
	if s.onlyMetadata {
		s.setKind(example)
	}

	source := usersSource{s}
	shared := s.config.NewInformer(
		&toolscache.ListWatch{ListWithContextFunc: source.list, WatchFuncWithContext: source.watch},
		example, jitter(s.scope.SyncPeriod), indexers)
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

// usersSource provides the list and watch functions of a user's informer. They return the same Go
// types as client-go's clients. They also record their own failures for the reads that wait,
// because the informer's error handler may not be ours.
type usersSource struct {
	source *Source
}

func (u usersSource) list(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
	untyped, err := u.source.listAll(ctx, opts)
	if err != nil {
		u.failed(ctx, err)
		return nil, err
	}

	typed, err := u.newList()
	if err != nil {
		return untyped, nil // registering the list type in the scheme is optional
	}
	if err := copyList(untyped, typed); err != nil {
		return nil, fmt.Errorf("convert the list to %T: %w", typed, err)
	}
	return typed, nil
}

func (u usersSource) watch(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error) {
	w, err := u.source.watch(ctx, opts)
	// Ignore the failure of a streamed list, because the reflector then tries a plain list.
	if err != nil && opts.SendInitialEvents == nil {
		u.failed(ctx, err)
	}
	return w, err
}

// failed records err without logging it, unless the informer is stopping.
func (u usersSource) failed(ctx context.Context, err error) {
	if ctx.Err() == nil {
		u.source.health.failedQuietly(err)
	}
}

// newList returns an empty list for the objects of the informer.
func (u usersSource) newList() (runtime.Object, error) {
	kind := apiutil.ListKind(u.source.gvk)
	switch apiutil.FormOf(u.source.newItem()) {
	case apiutil.Unstructured:
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind)
		return list, nil
	case apiutil.Metadata:
		return &metav1.PartialObjectMetadataList{}, nil
	}
	return u.source.config.Scheme.New(kind)
}

// copyList copies the items and the list metadata between two lists of different Go types.
func copyList(from, to runtime.Object) error {
	items, itemsErr := meta.ExtractList(from)
	source, sourceErr := meta.ListAccessor(from)
	target, targetErr := meta.ListAccessor(to)
	if err := errors.Join(itemsErr, sourceErr, targetErr); err != nil {
		return err
	}

	target.SetResourceVersion(source.GetResourceVersion())
	target.SetContinue(source.GetContinue())
	target.SetRemainingItemCount(source.GetRemainingItemCount())
	return meta.SetList(to, items)
}
