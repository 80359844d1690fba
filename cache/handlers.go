// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/cacheapi"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log"
)

// kindInformer is the Informer that GetInformer returns. It adds handlers to every SharedIndexInformer of the kind. It is
// used by value, so that two results for one kind are equal.
type kindInformer struct {
	kind *kind
	form apiutil.Form // in which handlers get the objects
}

var (
	_ cacheapi.Informer      = (*kindInformer)(nil)
	_ cacheapi.ErrorReporter = (*kindInformer)(nil)
)

// AddEventHandler adds a handler.
func (k kindInformer) AddEventHandler(h toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error) {
	return k.AddEventHandlerWithOptions(h, toolscache.HandlerOptions{})
}

// AddEventHandlerWithResyncPeriod adds a handler with a resync period of its own.
func (k kindInformer) AddEventHandlerWithResyncPeriod(h toolscache.ResourceEventHandler, period time.Duration) (toolscache.ResourceEventHandlerRegistration, error) {
	return k.AddEventHandlerWithOptions(h, toolscache.HandlerOptions{ResyncPeriod: &period})
}

// AddEventHandlerWithOptions adds a handler.
func (k kindInformer) AddEventHandlerWithOptions(h toolscache.ResourceEventHandler, opts toolscache.HandlerOptions) (toolscache.ResourceEventHandlerRegistration, error) {
	if apiutil.IsNil(h) {
		return nil, errors.New("the event handler is nil")
	}
	wrapped := &handler{user: h, of: k}
	if m, ok := h.(cacheapi.MetadataHandler); ok {
		wrapped.takesPacked = m.ReadsMetadataOnly()
	}
	r := &registration{kind: k.kind, removed: make(chan struct{})}
	k.kind.handlers.Add(1)
	for _, i := range k.kind.informers {
		part, err := i.shared.AddEventHandlerWithOptions(wrapped, opts)
		if err != nil {
			_ = k.RemoveEventHandler(r)
			return nil, fmt.Errorf("the informer of %s takes no handler: %w", k.kind.gvk, err)
		}
		r.parts = append(r.parts, part)
	}
	r.watchSync()
	return r, nil
}

// RemoveEventHandler removes a handler. An event that is being delivered may still arrive.
func (k kindInformer) RemoveEventHandler(handle toolscache.ResourceEventHandlerRegistration) error {
	r, ok := handle.(*registration)
	if !ok || r.kind != k.kind {
		return fmt.Errorf("the handler was not added to this informer of %s", k.kind.gvk)
	}
	r.remove.Do(func() {
		close(r.removed)
		k.kind.handlers.Add(-1)
	})
	var errs []error
	for n, part := range r.parts {
		errs = append(errs, k.kind.informers[n].shared.RemoveEventHandler(part))
	}
	return errors.Join(errs...)
}

// AddIndexers adds indexes over the stored objects.
func (k kindInformer) AddIndexers(indexers toolscache.Indexers) error {
	converting := toolscache.Indexers{}
	for name, function := range indexers {
		converting[k.indexName(name)] = func(stored any) ([]string, error) {
			obj, err := k.convert(stored)
			if err != nil {
				return nil, err
			}
			values, err := function(obj)
			if strings.HasPrefix(name, fieldIndex) {
				values = withoutNamespace(values)
			}
			return values, err
		}
	}
	return k.kind.addIndexers(converting)
}

// indexName returns the name that a user's index has in the store.
func (k kindInformer) indexName(name string) string {
	if k.form == apiutil.Metadata && name != toolscache.NamespaceIndex {
		return metadataIndex + name
	}
	return name
}

// borrowed reports whether the user requested metadata, but the informers store whole objects.
func (k kindInformer) borrowed() bool { return k.form != k.kind.form }

// convert returns a stored object in the form that the user requested.
func (k kindInformer) convert(stored any) (any, error) {
	if k.borrowed() {
		return metadataOf(stored, k.kind.gvk)
	}
	return unpacked(stored)
}

// convertOrLog is convert for callers that cannot fail. If the object cannot be decoded, it logs that and returns nil; reads of
// the object fail with the same error.
func (k kindInformer) convertOrLog(stored any) any {
	obj, err := k.convert(stored)
	if err != nil {
		log.Log.WithName("cache").Error(err, "An object is left out because it cannot be decoded", "kind", k.kind.gvk.String())
		return nil
	}
	return obj
}

// HasSynced reports whether all objects have been listed once.
func (k kindInformer) HasSynced() bool { return toolscache.IsDone(k.HasSyncedChecker()) }

// HasSyncedChecker returns a checker that is done when all objects have been listed once.
func (k kindInformer) HasSyncedChecker() toolscache.DoneChecker { return k }

// Name and Done implement toolscache.DoneChecker.
func (k kindInformer) Name() string          { return "informer of " + k.kind.gvk.String() }
func (k kindInformer) Done() <-chan struct{} { return k.kind.synced }

// IsStopped reports whether the informer has ended.
func (k kindInformer) IsStopped() bool { return k.kind.isStopped() }

// LastError returns why the informer is not up to date, or nil.
func (k kindInformer) LastError() error { return k.kind.latestError() }

// handler calls a user's handler for the events of all informers of a kind, one at a time.
type handler struct {
	user        toolscache.ResourceEventHandler
	of          kindInformer
	takesPacked bool       // the user reads only metadata, so objects need not be decoded
	mu          sync.Mutex // each informer calls it from a goroutine of its own
}

// OnAdd implements toolscache.ResourceEventHandler.
func (h *handler) OnAdd(obj any, isInInitialList bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if obj = h.convert(obj); obj != nil {
		h.user.OnAdd(obj, isInInitialList)
	}
}

// OnUpdate implements toolscache.ResourceEventHandler. If an object was deleted and created again while the watch was
// interrupted, client-go reports an update; the user gets a deletion and a creation.
func (h *handler) OnUpdate(before, after any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	replaced := uidOf(before) != uidOf(after)
	before, after = h.convert(before), h.convert(after)
	switch {
	case before == nil || after == nil:
	case replaced:
		h.user.OnDelete(toolscache.DeletedFinalStateUnknown{Key: keyOf(before), Obj: before})
		h.user.OnAdd(after, false)
	default:
		h.user.OnUpdate(before, after)
	}
}

// OnDelete implements toolscache.ResourceEventHandler.
func (h *handler) OnDelete(obj any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if last, unknown := obj.(toolscache.DeletedFinalStateUnknown); unknown {
		last.Obj = h.convert(last.Obj)
		h.user.OnDelete(last)
		return
	}
	if obj = h.convert(obj); obj != nil {
		h.user.OnDelete(obj)
	}
}

// convert returns a stored object as the user's handler gets it, or nil if it cannot be decoded.
func (h *handler) convert(stored any) any {
	if h.takesPacked {
		return stored
	}
	return h.of.convertOrLog(stored)
}

func uidOf(obj any) types.UID {
	if m, err := meta.Accessor(obj); err == nil {
		return m.GetUID()
	}
	return ""
}

// registration represents a handler that was added to all informers of a kind.
type registration struct {
	kind    *kind
	parts   []toolscache.ResourceEventHandlerRegistration
	synced  toolscache.DoneChecker
	remove  sync.Once
	removed chan struct{}
}

// watchSync sets synced. If there are several informers, it starts a goroutine, which ends when all of them are synced, when
// the kind is stopped or when the handler is removed.
func (r *registration) watchSync() {
	if len(r.parts) == 1 {
		r.synced = r.parts[0].HasSyncedChecker()
		return
	}
	done := make(chan struct{})
	r.synced = checker{"handler of " + r.kind.gvk.String(), done}
	go func() {
		for _, part := range r.parts {
			select {
			case <-part.HasSyncedChecker().Done():
			case <-r.removed:
				return
			case <-r.kind.stopped:
				return
			}
		}
		close(done)
	}()
}

// HasSynced reports whether the handler has been called for all objects of the first list.
func (r *registration) HasSynced() bool { return toolscache.IsDone(r.synced) }

// HasSyncedChecker returns a checker that is done when the handler has been called for all objects of the first list.
func (r *registration) HasSyncedChecker() toolscache.DoneChecker { return r.synced }

// Name and Done implement toolscache.DoneChecker.
func (r *registration) Name() string          { return r.synced.Name() }
func (r *registration) Done() <-chan struct{} { return r.synced.Done() }

// checker is a DoneChecker over a channel.
type checker struct {
	name string
	done <-chan struct{}
}

func (c checker) Name() string          { return c.name }
func (c checker) Done() <-chan struct{} { return c.done }
