// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package handler

import (
	"context"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// EnqueueRequestForObject adds a request with the namespace and name of the
// event's object.
type EnqueueRequestForObject = TypedEnqueueRequestForObject[client.Object]

// TypedEnqueueRequestForObject is EnqueueRequestForObject for one type of
// object.
type TypedEnqueueRequestForObject[object client.Object] struct{}

var _ EventHandler = &EnqueueRequestForObject{}

// Create implements TypedEventHandler.
func (*TypedEnqueueRequestForObject[T]) Create(ctx context.Context, e event.TypedCreateEvent[T], q workqueue.TypedRateLimitingInterface[reconcile.Request]) {
	if apiutil.IsNil(e.Object) {
		logMissingObject(ctx, "create")
		return
	}
	enqueue(q, lowIf(e.IsInInitialList), requestFor(e.Object))
}

// Update implements TypedEventHandler.
func (*TypedEnqueueRequestForObject[T]) Update(ctx context.Context, e event.TypedUpdateEvent[T], q workqueue.TypedRateLimitingInterface[reconcile.Request]) {
	switch {
	case !apiutil.IsNil(e.ObjectNew):
		enqueue(q, lowIf(isResync(e)), requestFor(e.ObjectNew))
	case !apiutil.IsNil(e.ObjectOld):
		enqueue(q, defaultPriority, requestFor(e.ObjectOld))
	default:
		logMissingObject(ctx, "update")
	}
}

// Delete implements TypedEventHandler.
func (*TypedEnqueueRequestForObject[T]) Delete(ctx context.Context, e event.TypedDeleteEvent[T], q workqueue.TypedRateLimitingInterface[reconcile.Request]) {
	if apiutil.IsNil(e.Object) {
		logMissingObject(ctx, "delete")
		return
	}
	q.Add(requestFor(e.Object))
}

// Generic implements TypedEventHandler.
func (*TypedEnqueueRequestForObject[T]) Generic(ctx context.Context, e event.TypedGenericEvent[T], q workqueue.TypedRateLimitingInterface[reconcile.Request]) {
	if apiutil.IsNil(e.Object) {
		logMissingObject(ctx, "generic")
		return
	}
	q.Add(requestFor(e.Object))
}

func (*TypedEnqueueRequestForObject[T]) readsMetadataOnly() bool { return true }

func requestFor(obj client.Object) reconcile.Request {
	return reconcile.Request{NamespacedName: types.NamespacedName{Namespace: obj.GetNamespace(), Name: obj.GetName()}}
}

func logMissingObject(ctx context.Context, kind string) {
	log.FromContext(ctx).Error(nil, "Ignored an event without an object", "event", kind)
}
