// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

// When an optional kind is uninstalled, its watch gets a delete event for each remaining object.
// For that, the informer must know that the handler is optional, even if a user's cache has wrapped
// it.
func TestOptionalWatchBehindAWrapperSeesItsKindRemoved(t *testing.T) {
	type embeddingHandler struct {
		toolscache.ResourceEventHandler
	}
	wrappers := map[string]func(eventHandler) eventHandler{
		"not wrapped":          func(h eventHandler) eventHandler { return h },
		"embedded in a struct": func(h eventHandler) eventHandler { return embeddingHandler{h} },
		"hidden in functions": func(h eventHandler) eventHandler {
			return toolscache.ResourceEventHandlerDetailedFuncs{
				AddFunc: h.OnAdd, UpdateFunc: h.OnUpdate, DeleteFunc: h.OnDelete,
			}
		},
	}
	for name, wrap := range wrappers {
		runInVirtualTime(t, name, func(t *testing.T) {
			op := newOperator(t, exitOnLeaseLoss) // its server holds one ConfigMap
			var deletions atomic.Int32
			countDeletions := handler.Funcs{
				DeleteFunc: func(context.Context, event.DeleteEvent, requestQueue) { deletions.Add(1) },
			}
			usersCache := handlerWrappingCache{Cache: op.mgr.GetCache(), wrap: wrap}
			op.mustWatch(source.OptionalKind[client.Object](usersCache, &corev1.ConfigMap{}, countDeletions))
			op.startManager()

			op.server.Hold("configmaps") // the server itself sends no more events
			op.server.Uninstall("configmaps")
			op.server.Cut("configmaps") // the informer must reconnect, and finds the kind gone
			time.Sleep(10 * time.Minute)

			expect.Equal(t, "delete events", deletions.Load(), 1)
		})
	}
}

type eventHandler = toolscache.ResourceEventHandler

// handlerWrappingCache is a user's cache that applies wrap to each event handler of its informers.
type handlerWrappingCache struct {
	cache.Cache
	wrap func(eventHandler) eventHandler
}

func (c handlerWrappingCache) GetInformer(
	ctx context.Context, obj client.Object, opts ...cache.InformerGetOption,
) (cache.Informer, error) {
	informer, err := c.Cache.GetInformer(ctx, obj, opts...)
	return handlerWrappingInformer{Informer: informer, wrap: c.wrap}, err
}

type handlerWrappingInformer struct {
	cache.Informer
	wrap func(eventHandler) eventHandler
}

func (i handlerWrappingInformer) AddEventHandlerWithOptions(
	h eventHandler, options toolscache.HandlerOptions,
) (toolscache.ResourceEventHandlerRegistration, error) {
	return i.Informer.AddEventHandlerWithOptions(i.wrap(h), options)
}
