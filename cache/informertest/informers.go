// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package informertest

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/controllertest"
)

// FakeInformers is a cache for tests, in which the test itself sends the events of the informers. The zero value can be used.
// It has no objects to read: Get and List only return Error.
type FakeInformers struct {
	// InformersByGVK has the informers that were created. A test may add its own.
	InformersByGVK map[schema.GroupVersionKind]toolscache.SharedIndexInformer
	// Scheme maps Go types to GroupVersionKinds. Nil means the default scheme.
	Scheme *runtime.Scheme
	// Error is returned by every method that returns an error, except RemoveInformer.
	Error error
	// Synced is the result of WaitForCacheSync, and sets whether new informers are synced. Nil means true. If it is false,
	// GetInformer returns stopped informers, so that a controller that waits for them fails at once.
	Synced *bool

	mu sync.Mutex
}

var _ cache.Cache = (*FakeInformers)(nil)

// GetInformer returns the informer of obj's kind. It creates one if there is none.
func (f *FakeInformers) GetInformer(ctx context.Context, obj client.Object, _ ...cache.InformerGetOption) (cache.Informer, error) {
	gvk, err := f.kindOf(obj)
	if err != nil {
		return nil, err
	}
	return f.GetInformerForKind(ctx, gvk)
}

// kindOf returns the kind of obj. For a Go type with several kinds, it is the first unless obj names one.
func (f *FakeInformers) kindOf(obj client.Object) (schema.GroupVersionKind, error) {
	gvk, err := apiutil.GVKForObject(obj, f.Scheme)
	if err != nil && f.Scheme != nil && !apiutil.IsNil(obj) {
		if kinds, _, _ := f.Scheme.ObjectKinds(obj); len(kinds) > 0 {
			return kinds[0], nil
		}
	}
	return gvk, err
}

// GetInformerForKind returns the informer of a kind. It creates one if there is none.
func (f *FakeInformers) GetInformerForKind(_ context.Context, gvk schema.GroupVersionKind, _ ...cache.InformerGetOption) (cache.Informer, error) {
	i, err := f.informer(gvk)
	if err == nil && !f.WaitForCacheSync(context.Background()) {
		return stopped{i}, nil
	}
	return i, err
}

// stopped is an informer that will never sync.
type stopped struct{ toolscache.SharedIndexInformer }

func (stopped) IsStopped() bool { return true }

// FakeInformerFor returns the informer of obj's kind, through which a test sends events. It fails if the test has added an
// informer of another type.
func (f *FakeInformers) FakeInformerFor(_ context.Context, obj client.Object) (*controllertest.FakeInformer, error) {
	gvk, err := f.kindOf(obj)
	if err != nil {
		return nil, err
	}
	return f.fake(gvk)
}

// FakeInformerForKind is like FakeInformerFor, for a kind.
func (f *FakeInformers) FakeInformerForKind(_ context.Context, gvk schema.GroupVersionKind) (*controllertest.FakeInformer, error) {
	return f.fake(gvk)
}

func (f *FakeInformers) fake(gvk schema.GroupVersionKind) (*controllertest.FakeInformer, error) {
	i, err := f.informer(gvk)
	if err != nil {
		return nil, err
	}
	fake, ok := i.(*controllertest.FakeInformer)
	if !ok {
		return nil, fmt.Errorf("the informer of %s is a %T that the test has added, not a FakeInformer", gvk, i)
	}
	return fake, nil
}

func (f *FakeInformers) informer(gvk schema.GroupVersionKind) (toolscache.SharedIndexInformer, error) {
	if f.Error != nil {
		return nil, f.Error
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.InformersByGVK == nil {
		f.InformersByGVK = map[schema.GroupVersionKind]toolscache.SharedIndexInformer{}
	}
	if f.InformersByGVK[gvk] == nil {
		if f.Synced == nil || *f.Synced {
			f.InformersByGVK[gvk] = controllertest.NewFakeInformer(controllertest.Synced)
		} else {
			f.InformersByGVK[gvk] = controllertest.NewFakeInformer()
		}
	}
	return f.InformersByGVK[gvk], nil
}

// RemoveInformer removes the informer of obj's kind.
func (f *FakeInformers) RemoveInformer(_ context.Context, obj client.Object) error {
	gvk, err := f.kindOf(obj)
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.InformersByGVK, gvk)
	return nil
}

// Start returns Error at once.
func (f *FakeInformers) Start(context.Context) error { return f.Error }

// WaitForCacheSync returns Synced.
func (f *FakeInformers) WaitForCacheSync(context.Context) bool { return f.Synced == nil || *f.Synced }

// IndexField adds an index to the informer of obj's kind, if that accepts it. It only returns Error.
func (f *FakeInformers) IndexField(ctx context.Context, obj client.Object, field string, values client.IndexerFunc) error {
	i, err := f.GetInformer(ctx, obj)
	if err != nil || values == nil {
		return f.Error
	}
	// Tests often set up several controllers with one fake, so an index may be there already.
	_ = i.AddIndexers(toolscache.Indexers{"field:" + field: func(in any) ([]string, error) {
		o, ok := in.(client.Object)
		if !ok {
			return nil, errors.New("not an object")
		}
		return values(o), nil
	}})
	return nil
}

// Get returns Error and does not change obj.
func (f *FakeInformers) Get(context.Context, client.ObjectKey, client.Object, ...client.GetOption) error {
	return f.Error
}

// List returns Error and does not change list.
func (f *FakeInformers) List(context.Context, client.ObjectList, ...client.ListOption) error {
	return f.Error
}
