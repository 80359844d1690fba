// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package handler

import (
	"context"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// EventHandler adds requests to the queue for events of objects of any kind.
type EventHandler = TypedEventHandler[client.Object, reconcile.Request]

// TypedEventHandler adds keys to the queue for events. It must not modify the
// objects, and should not block: the next events of its source wait. The
// context ends when the controller stops.
type TypedEventHandler[object any, request comparable] interface {
	Create(context.Context, event.TypedCreateEvent[object], workqueue.TypedRateLimitingInterface[request])
	Update(context.Context, event.TypedUpdateEvent[object], workqueue.TypedRateLimitingInterface[request])
	Delete(context.Context, event.TypedDeleteEvent[object], workqueue.TypedRateLimitingInterface[request])
	Generic(context.Context, event.TypedGenericEvent[object], workqueue.TypedRateLimitingInterface[request])
}

// Funcs is an EventHandler that calls functions.
type Funcs = TypedFuncs[client.Object, reconcile.Request]

// TypedFuncs is a TypedEventHandler that calls functions. If a function is nil,
// events of that kind are ignored. Keys added for objects of the initial list
// and for resyncs have LowPriority, unless the function sets a priority.
type TypedFuncs[object any, request comparable] struct {
	CreateFunc  func(context.Context, event.TypedCreateEvent[object], workqueue.TypedRateLimitingInterface[request])
	UpdateFunc  func(context.Context, event.TypedUpdateEvent[object], workqueue.TypedRateLimitingInterface[request])
	DeleteFunc  func(context.Context, event.TypedDeleteEvent[object], workqueue.TypedRateLimitingInterface[request])
	GenericFunc func(context.Context, event.TypedGenericEvent[object], workqueue.TypedRateLimitingInterface[request])
}

var _ EventHandler = Funcs{}

// Create implements TypedEventHandler.
func (h TypedFuncs[object, request]) Create(ctx context.Context, e event.TypedCreateEvent[object], q workqueue.TypedRateLimitingInterface[request]) {
	if h.CreateFunc != nil {
		h.CreateFunc(ctx, e, withPriority(q, lowIf(e.IsInInitialList)))
	}
}

// Update implements TypedEventHandler.
func (h TypedFuncs[object, request]) Update(ctx context.Context, e event.TypedUpdateEvent[object], q workqueue.TypedRateLimitingInterface[request]) {
	if h.UpdateFunc != nil {
		h.UpdateFunc(ctx, e, withPriority(q, lowIf(isResync(e))))
	}
}

// Delete implements TypedEventHandler.
func (h TypedFuncs[object, request]) Delete(ctx context.Context, e event.TypedDeleteEvent[object], q workqueue.TypedRateLimitingInterface[request]) {
	if h.DeleteFunc != nil {
		h.DeleteFunc(ctx, e, q)
	}
}

// Generic implements TypedEventHandler.
func (h TypedFuncs[object, request]) Generic(ctx context.Context, e event.TypedGenericEvent[object], q workqueue.TypedRateLimitingInterface[request]) {
	if h.GenericFunc != nil {
		h.GenericFunc(ctx, e, q)
	}
}

// LowPriority is the priority of keys that are queued without a real change:
// for the initial list and for resyncs.
const LowPriority = -100

var lowPriority = LowPriority

// WithLowPriorityWhenUnchanged wraps a handler so that it adds keys with
// LowPriority for objects of the initial list and for resyncs, unless it sets a
// priority itself. The handlers of this package already do so.
func WithLowPriorityWhenUnchanged[object client.Object, request comparable](u TypedEventHandler[object, request]) TypedEventHandler[object, request] {
	return lowPriorityWhenUnchanged[object, request]{u}
}

type lowPriorityWhenUnchanged[object client.Object, request comparable] struct {
	TypedEventHandler[object, request]
}

func (h lowPriorityWhenUnchanged[object, request]) Create(ctx context.Context, e event.TypedCreateEvent[object], q workqueue.TypedRateLimitingInterface[request]) {
	h.TypedEventHandler.Create(ctx, e, withPriority(q, lowIf(e.IsInInitialList)))
}

func (h lowPriorityWhenUnchanged[object, request]) Update(ctx context.Context, e event.TypedUpdateEvent[object], q workqueue.TypedRateLimitingInterface[request]) {
	h.TypedEventHandler.Update(ctx, e, withPriority(q, lowIf(isResync(e))))
}

func (h lowPriorityWhenUnchanged[object, request]) prepare() error {
	return prepare(h.TypedEventHandler)
}
func (h lowPriorityWhenUnchanged[object, request]) readsMetadataOnly() bool {
	return ReadsMetadataOnly(h.TypedEventHandler)
}
func (h lowPriorityWhenUnchanged[object, request]) validate() error {
	return Validate(h.TypedEventHandler)
}

// isResync reports whether an update is a resync: both objects have the same
// resourceVersion.
func isResync[object any](e event.TypedUpdateEvent[object]) bool {
	before, ok := any(e.ObjectOld).(client.Object)
	if !ok || apiutil.IsNil(before) {
		return false
	}
	after, ok := any(e.ObjectNew).(client.Object)
	return ok && !apiutil.IsNil(after) && before.GetResourceVersion() == after.GetResourceVersion()
}
