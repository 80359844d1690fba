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
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

type eventHandler = toolscache.ResourceEventHandler

// wrappingCache is a program's wrapper that also wraps each handler.
type wrappingCache struct {
	cache.Cache
	wrap func(eventHandler) eventHandler
}

func (w wrappingCache) GetInformer(ctx context.Context, obj client.Object, opts ...cache.InformerGetOption) (cache.Informer, error) {
	informer, err := w.Cache.GetInformer(ctx, obj, opts...)
	return wrappingInformer{informer, w.wrap}, err
}

type wrappingInformer struct {
	cache.Informer
	wrap func(eventHandler) eventHandler
}

func (w wrappingInformer) AddEventHandlerWithOptions(
	h eventHandler, options toolscache.HandlerOptions,
) (toolscache.ResourceEventHandlerRegistration, error) {
	return w.Informer.AddEventHandlerWithOptions(w.wrap(h), options)
}

func TestOptionalWatchBehindAWrapperSeesItsKindRemoved(t *testing.T) {
	for name, wrap := range map[string]func(eventHandler) eventHandler{
		"not wrapped": func(h eventHandler) eventHandler { return h },
		"embedded": func(h eventHandler) eventHandler {
			return struct {
				toolscache.ResourceEventHandler
			}{h}
		},
		"in functions": func(h eventHandler) eventHandler {
			return toolscache.ResourceEventHandlerDetailedFuncs{AddFunc: h.OnAdd, UpdateFunc: h.OnUpdate, DeleteFunc: h.OnDelete}
		},
	} {
		withOperator(t, name, false, func(o *operator) {
			var deletions atomic.Int32
			count := func(context.Context, event.DeleteEvent, workqueue.TypedRateLimitingInterface[reconcile.Request]) {
				deletions.Add(1)
			}
			o.watch(source.OptionalKind[client.Object](wrappingCache{o.mgr.GetCache(), wrap}, &corev1.ConfigMap{}, handler.Funcs{DeleteFunc: count}))
			o.start()

			o.server.Hold("configmaps")
			o.server.Uninstall("configmaps")
			o.server.Cut("configmaps")
			time.Sleep(10 * time.Minute)

			expect.Equal(o, "deletions", deletions.Load(), 1)
		})
	}
}
