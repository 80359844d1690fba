// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"time"

	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/delivery"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/predicate"
)

// Filter is a call of WithTrackedEventFilter.
type Filter struct {
	Object    client.Object
	Predicate predicate.Predicate
}

// eventHandler returns the handler that queues the readers of a watch.
func (r *run[request]) eventHandler(w *watch[request]) toolscache.ResourceEventHandler {
	keysOf := handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, obj client.Object) []request { return r.keysOf(w, obj) })
	var predicates []predicate.Predicate
	for _, f := range w.filters {
		predicates = append(predicates, f.onlyForItsType(r.ctx))
	}
	if r.declared.OwnStatus != nil && w.kind == r.declared.ForKind {
		predicates = append(predicates, r.delayOwnMessages(w))
	}
	events := delivery.New(r.ctx, sourceName, keysOf, predicates, r.queue)
	if len(w.filters) > 0 {
		return events
	}
	return metadataHandler{events}
}

// messageDelay is when the readers of an object hear that this controller has changed only the messages in its status. The comment of
// ownstatus.batch says why they must not hear it at once.
const messageDelay = time.Minute

// delayOwnMessages returns a predicate that takes the events of the controller's own status writes, and queues their readers itself.
func (r *run[request]) delayOwnMessages(w *watch[request]) predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		keys := append(r.keysOf(w, e.ObjectOld), r.keysOf(w, e.ObjectNew)...)
		object := client.ObjectKeyFromObject(e.ObjectNew)
		return !r.declared.OwnStatus.AfterBatch(e.ObjectOld, e.ObjectNew, func(onlyMessages bool) {
			var delay time.Duration
			if onlyMessages {
				delay = messageDelay
			}
			for _, key := range keys {
				r.enqueue(key, delay, object)
			}
		})
	}}
}

// metadataHandler saves the decoding of packed objects. keysOf reads only metadata, and the cache decodes an object for an index.
type metadataHandler struct {
	toolscache.ResourceEventHandler
}

// ReadsMetadataOnly implements cacheapi.MetadataHandler.
func (metadataHandler) ReadsMetadataOnly() bool { return true }

// onlyForItsType returns a predicate that lets events pass whose objects have another form or version than the filter's. The user's
// predicate might drop all of them, because it does not find its fields.
func (f Filter) onlyForItsType(ctx context.Context) predicate.Predicate {
	var logged sync.Once
	isOther := func(obj client.Object) bool {
		kind := obj.GetObjectKind().GroupVersionKind()
		otherVersion := apiutil.FormOf(obj) == apiutil.Unstructured && kind != f.Object.GetObjectKind().GroupVersionKind()
		same := reflect.TypeOf(obj) == reflect.TypeOf(f.Object) && !otherVersion
		if !same {
			logged.Do(func() {
				log.FromContext(ctx).Info("Tracked events pass unfiltered, because WithTrackedEventFilter was given another type than they have",
					"kind", kind.String(), "given", fmt.Sprintf("%T", f.Object), "events", fmt.Sprintf("%T", obj))
			})
		}
		return !same
	}
	return predicate.Funcs{
		CreateFunc: func(e event.CreateEvent) bool { return isOther(e.Object) || f.Predicate.Create(e) },
		UpdateFunc: func(e event.UpdateEvent) bool { return isOther(e.ObjectNew) || f.Predicate.Update(e) },
		DeleteFunc: func(e event.DeleteEvent) bool { return isOther(e.Object) || f.Predicate.Delete(e) },
	}
}
