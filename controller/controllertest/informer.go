// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllertest

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/sharding"
	toolscache "k8s.io/client-go/tools/cache"
)

// InformerOptions are the settings of a FakeInformer.
type InformerOptions struct {
	// Synced makes the informer report that it has synced from the start.
	Synced bool
}

// InformerOption changes the settings of a FakeInformer.
type InformerOption interface {
	Apply(*InformerOptions)
}

type synced bool

// Apply implements InformerOption.
func (s synced) Apply(o *InformerOptions) { o.Synced = bool(s) }

// Synced is the option that sets InformerOptions.Synced.
var Synced = synced(true)

// FakeInformer is an informer without a server. A test sends events with Add,
// Update and Delete, which return after all handlers were called. A handler
// that is added later gets the existing objects as its initial list. The zero
// value is an empty informer that has not synced. It is safe for concurrent
// use, and handlers may call it.
type FakeInformer struct {
	// RunCount is how often Run or RunWithContext was called.
	RunCount int

	mu       sync.Mutex
	done     chan struct{} // closed when synced
	synced   bool
	handlers []*registration
	indexer  toolscache.Indexer
}

var _ toolscache.SharedIndexInformer = &FakeInformer{}

// NewFakeInformer creates an informer without objects.
func NewFakeInformer(opts ...InformerOption) *FakeInformer {
	var o InformerOptions
	for _, opt := range opts {
		opt.Apply(&o)
	}
	f := &FakeInformer{}
	if o.Synced {
		f.Synced()
	}
	return f
}

// registration is a handler of an informer.
type registration struct {
	informer *FakeInformer
	handler  toolscache.ResourceEventHandler
}

func (r *registration) HasSynced() bool                          { return r.informer.HasSynced() }
func (r *registration) HasSyncedChecker() toolscache.DoneChecker { return r }
func (r *registration) Name() string                             { return "FakeHandlerRegistration" }
func (r *registration) Done() <-chan struct{}                    { return r.informer.Done() }

// init initializes the fields that the zero value lacks. f.mu must be held.
func (f *FakeInformer) init() {
	if f.done == nil {
		f.done = make(chan struct{})
	}
	if f.indexer == nil {
		f.indexer = toolscache.NewIndexer(toolscache.MetaNamespaceKeyFunc, toolscache.Indexers{
			toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc,
		})
	}
}

// Synced marks the informer and all its handlers as synced.
func (f *FakeInformer) Synced() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.init()
	if !f.synced {
		f.synced = true
		close(f.done)
	}
}

// Add adds an object and notifies the handlers.
func (f *FakeInformer) Add(obj metav1.Object) {
	f.notify(func(i toolscache.Indexer) error { return i.Add(obj) }, func(h toolscache.ResourceEventHandler) { h.OnAdd(obj, false) })
}

// Update replaces an object and notifies the handlers.
func (f *FakeInformer) Update(oldObj, newObj metav1.Object) {
	f.notify(func(i toolscache.Indexer) error { return i.Update(newObj) }, func(h toolscache.ResourceEventHandler) { h.OnUpdate(oldObj, newObj) })
}

// Delete removes an object and notifies the handlers.
func (f *FakeInformer) Delete(obj metav1.Object) {
	f.notify(func(i toolscache.Indexer) error { return i.Delete(obj) }, func(h toolscache.ResourceEventHandler) { h.OnDelete(obj) })
}

// notify changes the store and calls the handlers. They are called even if the
// store cannot compute a key for the object.
func (f *FakeInformer) notify(change func(toolscache.Indexer) error, event func(toolscache.ResourceEventHandler)) {
	f.mu.Lock()
	f.init()
	_ = change(f.indexer)
	handlers := slices.Clone(f.handlers)
	f.mu.Unlock()
	for _, r := range handlers {
		event(r.handler)
	}
}

// AddEventHandler implements SharedInformer.
func (f *FakeInformer) AddEventHandler(handler toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error) {
	f.mu.Lock()
	f.init()
	r := &registration{informer: f, handler: handler}
	f.handlers = append(f.handlers, r)
	existing := f.indexer.List()
	f.mu.Unlock()
	for _, obj := range existing {
		handler.OnAdd(obj, true)
	}
	return r, nil
}

// AddEventHandlerWithResyncPeriod implements SharedInformer. There are no
// resyncs.
func (f *FakeInformer) AddEventHandlerWithResyncPeriod(handler toolscache.ResourceEventHandler, _ time.Duration) (toolscache.ResourceEventHandlerRegistration, error) {
	return f.AddEventHandler(handler)
}

// AddEventHandlerWithOptions implements SharedInformer. The options have no
// effect.
func (f *FakeInformer) AddEventHandlerWithOptions(handler toolscache.ResourceEventHandler, _ toolscache.HandlerOptions) (toolscache.ResourceEventHandlerRegistration, error) {
	return f.AddEventHandler(handler)
}

// RemoveEventHandler implements SharedInformer.
func (f *FakeInformer) RemoveEventHandler(handle toolscache.ResourceEventHandlerRegistration) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, r := range f.handlers {
		if toolscache.ResourceEventHandlerRegistration(r) == handle {
			f.handlers = append(f.handlers[:i:i], f.handlers[i+1:]...)
			break
		}
	}
	return nil
}

// Handlers returns the number of handlers.
func (f *FakeInformer) Handlers() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.handlers)
}

// HasSynced implements SharedInformer.
func (f *FakeInformer) HasSynced() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.synced
}

// HasSyncedChecker implements SharedInformer.
func (f *FakeInformer) HasSyncedChecker() toolscache.DoneChecker { return f }

// Name is a name for log lines.
func (f *FakeInformer) Name() string { return "FakeInformer" }

// Done is closed when the informer has synced.
func (f *FakeInformer) Done() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.init()
	return f.done
}

// AddIndexers implements SharedIndexInformer. An index that exists stays as it is.
func (f *FakeInformer) AddIndexers(indexers toolscache.Indexers) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.init()
	missing := maps.Clone(indexers)
	for name := range f.indexer.GetIndexers() {
		delete(missing, name)
	}
	return f.indexer.AddIndexers(missing)
}

// GetIndexer implements SharedIndexInformer.
func (f *FakeInformer) GetIndexer() toolscache.Indexer {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.init()
	return f.indexer
}

// GetStore implements SharedInformer.
func (f *FakeInformer) GetStore() toolscache.Store { return f.GetIndexer() }

// Informer returns the informer itself.
func (f *FakeInformer) Informer() toolscache.SharedIndexInformer { return f }

// GetController implements SharedInformer. It returns nil.
func (f *FakeInformer) GetController() toolscache.Controller { return nil }

// Run increments RunCount and returns.
func (f *FakeInformer) Run(<-chan struct{}) { f.run() }

// RunWithContext increments RunCount and returns.
func (f *FakeInformer) RunWithContext(context.Context) { f.run() }

func (f *FakeInformer) run() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.RunCount++
}

// LastSyncResourceVersion implements SharedInformer. It is empty.
func (f *FakeInformer) LastSyncResourceVersion() string { return "" }

// SetWatchErrorHandler implements SharedInformer. There are no watch errors.
func (f *FakeInformer) SetWatchErrorHandler(toolscache.WatchErrorHandler) error { return nil }

// SetWatchErrorHandlerWithContext implements SharedInformer. There are no
// watch errors.
func (f *FakeInformer) SetWatchErrorHandlerWithContext(toolscache.WatchErrorHandlerWithContext) error {
	return nil
}

// SetTransform implements SharedInformer. Nothing is transformed.
func (f *FakeInformer) SetTransform(toolscache.TransformFunc) error { return nil }

// SetShardSelector implements SharedInformer of client-go v0.38. Nothing is filtered.
func (f *FakeInformer) SetShardSelector(sharding.Selector) error { return nil }

// IsStopped implements SharedInformer.
func (f *FakeInformer) IsStopped() bool { return false }
