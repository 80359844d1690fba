// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"context"
	"fmt"
	"reflect"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/cache/cacheapi"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/controller/history"
	"github.com/wherry-dev/wherry/internal/controller/recovery"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/reads"
)

// Delivery is the event handler that a source adds to an informer. It passes
// events through the predicates and the user's event handler into the queue.
type Delivery[object any, request comparable] struct {
	ctx        context.Context
	source     string
	predicates []predicate.TypedPredicate[object]
	handler    handler.TypedEventHandler[object, request]
	queue      workqueue.TypedRateLimitingInterface[request]
	traced     *priorityqueue.Traced[request] // the same queue, if it records causes
	faults     *recovery.Recorder
	history    *history.Recorder[request]    // nil if there is none
	event      atomic.Pointer[history.Event] // the one being delivered, while history is active
}

var _ cacheapi.MetadataHandler = (*Delivery[client.Object, int])(nil)

// New creates the Delivery for one run of a source. ctx ends with the run; it
// holds the logger, the recovery.Recorder and the history.Recorder, and is passed to
// the event handler.
func New[object any, request comparable](
	ctx context.Context,
	source string,
	h handler.TypedEventHandler[object, request],
	predicates []predicate.TypedPredicate[object],
	queue workqueue.TypedRateLimitingInterface[request],
) *Delivery[object, request] {
	d := &Delivery[object, request]{ctx: reads.ForHandler(ctx), source: source, handler: h, predicates: predicates, queue: queue, faults: recovery.FromContext(ctx)}
	if causal, ok := queue.(priorityqueue.Causal[request]); ok {
		d.traced = priorityqueue.Trace(causal, false)
		d.queue = d.traced
		if d.history = history.FromContext[request](ctx); d.history != nil {
			d.traced.Describe = d.describe
		}
	}
	return d
}

// ReadsMetadataOnly implements cacheapi.MetadataHandler. It is true for For and
// Owns without a user's predicates: their handlers read only metadata, so the cache
// need not decode the whole object.
func (d *Delivery[object, request]) ReadsMetadataOnly() bool {
	for _, p := range d.predicates {
		if _, ok := p.(extension.MetadataPredicate); !ok {
			return false
		}
	}
	return handler.ReadsMetadataOnly(d.handler) && reflect.TypeFor[object]() == reflect.TypeFor[client.Object]()
}

// OnAdd implements ResourceEventHandler.
func (d *Delivery[object, request]) OnAdd(obj any, isInInitialList bool) {
	if o, ok := asObject(d, obj); ok {
		e := event.TypedCreateEvent[object]{Object: o, IsInInitialList: isInInitialList}
		cause := priorityqueue.Created
		if isInInitialList {
			cause = priorityqueue.Initial
		}
		d.deliver(cause, nil, o, func(p predicate.TypedPredicate[object]) bool { return p.Create(e) }, func() { d.handler.Create(d.ctx, e, d.queue) })
	}
}

// OnUpdate implements ResourceEventHandler.
func (d *Delivery[object, request]) OnUpdate(oldObj, newObj any) {
	before, ok := asObject(d, oldObj)
	after, ok2 := asObject(d, newObj)
	if ok && ok2 {
		e := event.TypedUpdateEvent[object]{ObjectOld: before, ObjectNew: after}
		cause := priorityqueue.Updated
		if resourceVersionOf(oldObj) == resourceVersionOf(newObj) {
			cause = priorityqueue.Resynced
		}
		d.deliver(cause, oldObj, after, func(p predicate.TypedPredicate[object]) bool { return p.Update(e) }, func() { d.handler.Update(d.ctx, e, d.queue) })
	}
}

// OnDelete implements ResourceEventHandler.
func (d *Delivery[object, request]) OnDelete(obj any) {
	tombstone, unknown := obj.(toolscache.DeletedFinalStateUnknown)
	if unknown {
		obj = tombstone.Obj
	}
	if o, ok := asObject(d, obj); ok {
		e := event.TypedDeleteEvent[object]{Object: o, DeleteStateUnknown: unknown}
		d.deliver(priorityqueue.Deleted, nil, o, func(p predicate.TypedPredicate[object]) bool { return p.Delete(e) }, func() { d.handler.Delete(d.ctx, e, d.queue) })
	}
}

// OnGeneric handles an event that does not come from an informer.
func (d *Delivery[object, request]) OnGeneric(e event.TypedGenericEvent[object]) {
	d.deliver(priorityqueue.Generic, nil, e.Object, func(p predicate.TypedPredicate[object]) bool { return p.Generic(e) }, func() { d.handler.Generic(d.ctx, e, d.queue) })
}

// deliver calls the handler unless a predicate rejects the event. If a
// predicate panics, the event passes: an unnecessary reconcile does no harm.
func (d *Delivery[object, request]) deliver(cause priorityqueue.Event, before any, obj object, allows func(predicate.TypedPredicate[object]) bool, handle func()) {
	for _, p := range d.predicates {
		allowed := true
		d.callUser(recovery.Predicate, obj, func() { allowed = allows(p) })
		if !allowed {
			return
		}
	}
	if d.traced != nil {
		d.traced.SetCause(d.source, cause, keyOf(obj))
	}
	if d.history.Active() {
		d.event.Store(history.NewEvent(cause, before, obj))
		defer d.event.Store(nil)
	}
	d.callUser(recovery.Handler, obj, handle)
}

// describe returns what changed, if somebody wants to know it for this key.
func (d *Delivery[object, request]) describe(key request) *priorityqueue.Change {
	if e := d.event.Load(); e != nil {
		return d.history.Describe(key, e)
	}
	return nil
}

// callUser calls a user's function and records a panic.
func (d *Delivery[object, request]) callUser(kind recovery.Kind, obj object, call func()) {
	defer func() {
		if r := recover(); r != nil {
			d.faults.Record(kind, keyOf(obj), fmt.Errorf("%s: panic: %v", d.source, r))
		}
	}()
	call()
}

// asObject converts the object of an event. Another type means that the source
// was created for the wrong informer.
func asObject[object any, request comparable](d *Delivery[object, request], obj any) (object, bool) {
	o, ok := obj.(object)
	if !ok {
		log.FromContext(d.ctx).Error(nil, "Ignored an event because its object has an unexpected type", "source", d.source, "type", fmt.Sprintf("%T", obj))
	}
	return o, ok
}

// keyOf names obj for the log and the history. The result is empty if obj has no key.
func keyOf(obj any) types.NamespacedName {
	// A channel's object can be a stub, which has only the methods that its handler calls.
	defer func() { _ = recover() }()

	if o, ok := obj.(client.Object); ok && !apiutil.IsNil(o) {
		return client.ObjectKeyFromObject(o)
	}
	return types.NamespacedName{}
}

func resourceVersionOf(obj any) string {
	if o, ok := obj.(client.Object); ok {
		return o.GetResourceVersion()
	}
	return ""
}
