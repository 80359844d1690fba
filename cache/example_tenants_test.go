// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"errors"
	"fmt"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
)

// withCache calls use while a cache of a test server runs.
func withCache(server *servertest.Server, options cache.Options, use func(context.Context, cache.Cache)) {
	c, err := cache.New(server.Config(), options)
	if err != nil {
		panic(err)
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	running.Go(func() { _ = c.Start(ctx) })
	c.WaitForCacheSync(ctx)
	use(ctx, c)
}

// Namespace b lacks the label, and c lacks its role binding.
func ExampleOptions_tenants() {
	server := servertest.New()
	for name, managed := range map[string]string{"a": "yes", "b": "no", "c": "yes"} {
		server.Put(tenant(name, managed))
		server.Put(configMap(name, "settings"))
	}
	forbid(server, "c")

	options := cache.Options{
		NamespaceSelector:       labels.SelectorFromSet(labels.Set{"managed": "yes"}),
		SkipForbiddenNamespaces: true,
	}
	withCache(server, options, func(ctx context.Context, c cache.Cache) {
		var all corev1.ConfigMapList
		err := c.List(ctx, &all)
		fmt.Println(len(all.Items), err)
		for _, namespace := range []string{"b", "c"} {
			fmt.Println(c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: "settings"}, &corev1.ConfigMap{}))
		}
	})
	// Output:
	// 1 <nil>
	// unable to get: b/settings because of unknown namespace for the cache
	// failed to list *v1.ConfigMap: no role binding in c
}

func ExampleErrUnreadable() {
	server := servertest.New()
	server.Put(widgetEvery("daily", "1d"))
	server.Put(widgetEvery("hourly", "1h"))

	withCache(server, cache.Options{Scheme: widgetScheme()}, func(ctx context.Context, c cache.Cache) {
		var all WidgetList
		err := c.List(ctx, &all)
		if bad, ok := errors.AsType[*cache.ErrUnreadable](err); ok {
			fmt.Println(bad)
			err = c.List(ctx, &all, client.SkipUnreadable)
		}
		fmt.Println(all.Items[0].Name, err)
	})
	// Output:
	// Widget a/daily cannot be read: time: unknown unit "d" in duration "1d"
	// hourly <nil>
}
